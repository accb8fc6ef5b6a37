// Orders and renews the certificates that Ingresses and Gateways request. It exists only while its
// process leads. Loop thread only.
#pragma once

#include <optional>

#include "bus/kit/recorder.h"
#include "schemas/lib/base/lifetime.h"
#include "services/acme/demands.h"
#include "services/acme/writer.h"
#include "services/common/kinds/acme/reserved_hosts.h"

namespace kubus::acme {

struct IssuerOptions {
  std::string directory, email;
  std::vector<std::string> domains;
  int64_t weekly_limit = 0;  // of new certificates for each namespace
  // The edges: NameCheck::start() and Lego::order(). Without the first, nothing is checked.
  std::function<void(const Hosts&, const std::string& thumbprint, const Hosts& nodes,
                     std::function<void(Failure)>)>
      check;
  std::function<void(const Hosts&, const std::string& account_key, std::function<void(Outcome)>)>
      order;
};

class Issuer {
 public:
  Issuer(bus::Ports ports, kit::Client& client, const kit::Fence& fence, IssuerOptions options);

 private:
  // Checks never reach the CA, so their backoff needn't outlast the process.
  struct Check {
    int64_t failures = 0, next = 0;
    bool runs = false, passed = false;
  };
  // The only order that is under way.
  struct Attempt {
    std::string name;
    Hosts hosts;
    int64_t published = 0;
    bool runs = false, has_registered = false;
  };
  struct Trouble {
    Failure failure;
    int64_t expires = 0;  // the certificate that needs a renewal; 0: there is none
  };

  std::vector<kit::Informer*> informers();
  void on_own_secret(const kit::Informer::Change& change);
  void wake();
  // Whether that time has come. If not, there will be a turn then.
  bool reached(int64_t time);
  void turn();
  bool keep_account();
  void reserve_hosts(const Demands& all);
  Trouble pursue(const ObjectKey& secret, const Demand& demand, const Demands& all);
  Failure check_ownership(const std::string& ns, const Demand& demand, const Demands& all) const;
  Failure check_limits(const Order& order);
  bool passes_check(const std::string& name, const Hosts& hosts);
  void keep_orders(const Demands& all);
  void report(const Object& object, const Trouble& trouble);
  void continue_attempt();
  void adopt_account(const std::string& key);
  void end_attempt(const Outcome& outcome);
  // Returns the addresses of the nodes that serve Ingresses; with `answered`, only of those that
  // have this version of the challenges.
  Hosts serving_nodes(const Object& answered = {}) const;

  bus::Ports ports_;
  IssuerOptions options_;
  const std::string prefix_;  // of the orders at this CA
  const ObjectKey account_, challenges_;
  kit::Informer ingresses_, gateways_, routes_, grpc_routes_, leases_, own_secrets_, all_secrets_;
  Writer writer_;
  kit::Recorder recorder_;
  std::string account_key_, thumbprint_;
  // These are ahead of their Secrets, so a certificate isn't lost while the store refuses writes.
  std::map<std::string, Order> orders_;
  std::map<std::string, Check> checks_;
  std::optional<Attempt> attempt_;
  std::map<ObjectKey, bool> is_foreign_;  // for each requested Secret

  // Of the present turn.
  int64_t now_ = 0, next_turn_ = 0;
  Writer::Wanted wanted_;
  HostOwners owners_;
  std::set<std::string> needed_orders_;
  std::map<std::string, int> unordered_;  // by namespace

  std::unique_ptr<bus::Timer> soon_, later_;
  Lifetime lifetime_;
};

}  // namespace kubus::acme
