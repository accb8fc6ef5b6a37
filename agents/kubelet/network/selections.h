// Asks the store whether a NetworkPolicy selects a Pod that is about to start. The proxy can't
// answer that, because it may be down. The Pods of a namespace share a request. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::kubelet {

enum class PolicySelection : uint8_t {
  kSelected,
  kNotSelected,
  kAwaited,    // a request is in progress
  kNoAnswer,   // the store is unavailable
  kForbidden,  // the store of an earlier release doesn't answer kubelets
};

class PolicySelections {
 public:
  // Calls `on_answer` after each request.
  PolicySelections(bus::Ports ports, kit::Client& client, std::function<void()> on_answer)
      : ports_(ports), client_(client), on_answer_(std::move(on_answer)) {}

  // No request is sent before this call.
  void on_store_found() { store_found_ = true; }
  // Returns what the policies of a time after `since` say. Sends a request unless that answer is
  // recent.
  PolicySelection of(const Object& pod, bus::Instant since);

 private:
  struct Answer {
    bus::Instant sent, received;
    std::vector<selectors::LabelSelector> pods = {};  // of each policy
    bool forbidden = false;
  };
  struct Listing {
    std::optional<Answer> answer;
    bus::Instant sent;  // the last request
    bool pending = false, failed = false;
  };

  void request(const std::string& ns);
  void on_listed(const std::string& ns, const Result<kit::Page>& page);

  bus::Ports ports_;
  kit::Client& client_;
  std::function<void()> on_answer_;
  std::map<std::string, Listing> by_namespace_;
  bool store_found_ = false;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
