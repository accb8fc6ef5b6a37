// Lists of any size with little memory. The store renders the items, and their texts go from its
// pages to the client's socket. A list of one page is a complete answer, a longer one a stream.
#pragma once

#include <functional>
#include <memory>
#include <set>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "services/gateway/api/format.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

class CustomObjects;

// Loop thread only. Holds up to two pages for each client, however slowly it reads.
class Lists {
 public:
  // Without `custom`, custom objects are listed as they are stored.
  Lists(bus::Ports ports, kit::Client& client, CustomObjects* custom = nullptr)
      : ports_(ports), client_(client), custom_(custom) {}
  ~Lists();  // breaks running answers off
  Lists(const Lists&) = delete;

  // Answers with up to `limit` items and a continue token if there are more; without a limit with
  // all of them. An error is a Status before the first byte. After it the connection is closed, so
  // the client can't mistake a part for the whole. `on_failure` is called with each error.
  void answer(std::shared_ptr<Exchange> exchange, const ResourcePath& path, const Format& format,
              std::function<void()> on_failure);

 private:
  class Answer;

  bus::Ports ports_;
  kit::Client& client_;
  CustomObjects* custom_;
  std::set<std::shared_ptr<Answer>> running_;
};

}  // namespace kubus::gateway
