// Deletes of collections. The store works in pages of bounded size; this gathers them into the one
// answer that the client asked for.
#pragma once

#include <functional>
#include <memory>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "services/gateway/api/format.h"
#include "services/gateway/api/path.h"
#include "services/gateway/custom/custom_objects.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Answers with the deleted objects: up to `limit`, and a continue token if there are more; without
// a limit all of them. `on_failure` is called with each error.
void delete_collection(bus::Ports ports, kit::Client& client, CustomObjects& custom,
                       std::shared_ptr<Exchange> exchange, const ResourcePath& path,
                       const Format& format, std::function<void()> on_failure);

}  // namespace kubus::gateway
