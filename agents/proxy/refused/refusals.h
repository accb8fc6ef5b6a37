// Keeps track of the objects whose rules the kernel refuses: searches for them, tries them again,
// and reports them. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/proxy/dataplane.h"
#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/node/refusals/refusal_search.h"

namespace kubus::proxy {

// The objects from which rules are made. A key is "NAMESPACE/NAME".
struct Suspects {
  // Returns all of them, also the refused ones. If it is empty, nothing is ever left out.
  std::function<std::vector<Object>()> all;
  // Returns the commands that write all rules as if only these objects were accepted, for a dry
  // run. Has no side effects. "": there are no rules.
  std::function<std::string(const std::set<std::string>& accepted)> trial;
  // Called after an object was left out, or has returned.
  std::function<void(const std::string& key)> changed;
  kit::Client* client = nullptr;  // for the reports
  std::string node;
};

class Refusals {
 public:
  // `changed` is called after Suspects::changed was called for all objects of a search.
  Refusals(bus::Ports ports, Dataplane& dataplane, Suspects suspects,
           std::function<void()> changed);
  Refusals(const Refusals&) = delete;

  bool contains(const std::string& key) const { return refused_.contains(key); }
  // Starts a search, unless one is running. It repeats each minute while any object is refused.
  void search();
  // Searches again soon, if this object is refused.
  void on_change(const std::string& key);

 private:
  using Search = refusals::RefusalSearch<std::string>;

  void search_in(bus::Duration delay);
  void try_next();
  void adopt_result();

  bus::Ports ports_;
  Dataplane& dataplane_;
  Suspects suspects_;
  std::function<void()> changed_;
  std::map<std::string, Object> refused_;
  std::optional<Search> search_;
  std::map<std::string, Object> searched_;
  bool outdated_ = false;  // a refused object has changed since the last search began
  bus::Instant began_;
  bus::Duration pause_{};  // before a change leads to the next search
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::proxy
