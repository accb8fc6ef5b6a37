// pods/proxy and services/proxy: one HTTP request to a Pod, over a byte stream through the Pod's
// node. nodes/proxy: the same to the kubelet. Loop thread only.
#pragma once

#include <memory>

#include "services/common/bytestream/ports.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// A browser resolves relative links correctly only below ".../proxy/", so GET and HEAD of
// ".../proxy" are redirected there.
bool lacks_proxy_slash(const HttpRequest& request);
void redirect_to_proxy_slash(Exchange& exchange);

// Answers with the Pod's answer, as it arrives; after "101" the connections are joined. A Pod that
// can't be reached is a Status. If an answer breaks off, the client's connection does too.
void answer_proxy(bus::Clock& clock, stream::StreamDialer& dialer, const stream::Ticket& ticket,
                  std::shared_ptr<Exchange> exchange, ResourcePath path);

}  // namespace kubus::gateway
