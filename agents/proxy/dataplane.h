// A way to forward packets, as two ports: `Ruleset` renders the rules, without side effects, and
// `Dataplane` hands them to the kernel. Adapters: nft/ (nftables), iptables/, and one for tests.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agents/proxy/rules.h"
#include "schemas/lib/base/result.h"

namespace kubus::proxy {

struct RuleOptions {
  std::string name = "kubus";          // of the nftables table; tells clusters on a machine apart
  std::string pod_cidr = "0.0.0.0/0";  // clients elsewhere are masqueraded
  std::string service_cidr;            // what no Service serves there is rejected; "" : nothing is
  std::vector<std::string> added_pod_cidrs = {};  // of the same family

  std::vector<std::string> pod_cidrs() const {
    std::vector<std::string> out = added_pod_cidrs;
    out.insert(out.begin(), pod_cidr);
    return out;
  }
};

// The rules of all Services. Rules built by changes equal those written whole.
class Ruleset {
 public:
  virtual ~Ruleset() = default;
  // Replaces the frontends of a Service; empty: it has none. If another Service has an address and
  // port already, that one keeps it as long as it needs it.
  virtual void set(const std::string& service, const std::vector<Frontend>& frontends) = 0;
  // Returns the commands for all changes since the last call; "": no changes.
  virtual std::string changes() = 0;
  // Returns the commands that write all rules, and counts them as written.
  virtual std::string whole() = 0;
  // Returns the commands of whole() without side effects.
  virtual std::string text() const = 0;
  // The number of rules, or of what the dataplane has in their place.
  virtual size_t size() const = 0;
  // Returns a Ruleset with the same options and no Services.
  virtual std::unique_ptr<Ruleset> blank() const = 0;
};

class Dataplane {
 public:
  virtual ~Dataplane() = default;
  // Runs the commands of a Ruleset as one transaction, completely or not at all; iptables has one
  // for each kernel table. `done` runs on the loop. Only one call at a time.
  virtual void apply(std::string commands, std::function<void(Status)> done) = 0;
  // A dry run of commands that write all rules. It may be requested while apply() is under way.
  // `done` may run after the dataplane has ended.
  virtual void check(std::string /*commands*/, std::function<void(Status)> done) { done({}); }
  // Calls `handler` on the loop after another program changed or removed what apply() wrote.
  virtual void on_foreign_change(std::function<void()> handler) = 0;
};

}  // namespace kubus::proxy
