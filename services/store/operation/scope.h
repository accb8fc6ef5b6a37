// The context of one operation. Loop thread only; a Scope doesn't outlive its turn.
#pragma once

#include <boost/json/fwd.hpp>
#include <boost/json/storage_ptr.hpp>
#include <string>
#include <string_view>

#include "bus/ports/ports.h"
#include "services/store/allocator/allocator.h"
#include "services/store/audit/audit_log.h"
#include "services/store/auth/authorizer.h"
#include "services/store/operation/brake.h"
#include "services/store/operation/lookup_cache.h"
#include "services/store/operation/step.h"
#include "services/store/quota/ledger.h"
#include "services/store/replies/replies.h"
#include "services/store/state/state.h"

namespace kubus::token {
class Signer;
class Verifier;
}  // namespace kubus::token
namespace kubus::wire {
struct Operation;
struct Identity;
struct Request;
}  // namespace kubus::wire

namespace kubus::store {

class AccessLog;
class Definitions;
class KindForm;
class OutlineKeeper;
class Reviews;
class SideWork;

namespace json = boost::json;

class RecordedNodes;

inline constexpr int64_t kSecond = 1'000'000'000;  // in nanoseconds

// Shared by all requests.
struct Environment {
  bus::Ports ports;
  State& state;
  const Authorizer& authorizer;
  Roles& roles;
  ClusterAllocator& allocator;
  std::string cluster_ca;                 // PEM; "" : none
  std::string cluster_ca_key = {};        // PEM; "" : no certificates can be signed
  const token::Signer* signer = nullptr;  // null: no tokens can be issued
  const token::Verifier* verifier = nullptr;
  std::string token_issuer = {};  // in new tokens; "" : token::kIssuer
  AuditLog* audit = nullptr;
  AccessLog* accesses = nullptr;
  bool cloud_provider = false;         // whether one describes the machines of new nodes
  bool external_cloud = false;         // whether that is a vendor's cloud controller
  int64_t pod_eviction_seconds = 300;  // of the tolerations that Pods get by default
  // Returns the members that are silent, impaired or far behind. Not set in a single store.
  std::function<std::vector<std::string>()> members_behind = {};
  // Returns the members that haven't reported that they read a format. Not set in a single store.
  std::function<std::vector<std::string>(uint32_t format)> members_outdated = {};
  RecordedNodes* recorded = nullptr;  // only in the replay of an export with logs
  LookupCache lookups = {};
  QuotaLedger quotas = {};
  Brake brake = {};
  // Set by the executor.
  OutlineKeeper* outline = nullptr;
  SideWork* side = nullptr;
  std::shared_ptr<Definitions> definitions = nullptr;
  Revision request_start = {};  // that the first change of the running request gets
  std::shared_ptr<schema::Registry> open_kinds = nullptr;  // see open_kinds.h
};

// The changes of the open batch and the allocator's claims, at one moment.
class RollbackPoint {
 public:
  // `tx` is null while no batch is open.
  RollbackPoint(Environment& env, Transaction* tx)
      : allocator_(env.allocator), tx_(tx), claims_(allocator_.savepoint()) {
    if (tx != nullptr) changes_ = tx->savepoint();
  }
  // Ends the process if it fails, because the batch would be damaged.
  void roll_back() const noexcept {
    if (tx_ != nullptr) tx_->rollback(changes_);
    allocator_.rollback(claims_);
  }

 private:
  ClusterAllocator& allocator_;
  Transaction* tx_;
  size_t claims_;
  Transaction::Savepoint changes_ = {};
};

class Delegation;

struct Caller {
  std::string_view actor;
  const wire::Identity* identity = nullptr;      // whose permissions apply; null: the actor's own
  const wire::Identity* impersonator = nullptr;  // who acts as `identity`; null: nobody else
  const Delegation* delegation = nullptr;        // by which the controllers act as this caller
};

struct Scope {
  Environment& env;
  Transaction* tx;  // null: reads the committed state
  const Caller& caller;
  const Origin& origin;
  const wire::Operation& op;
  const schema::KindInfo* kind;  // null: the operation is on a lane of no kind
  bool dry_run;
  json::storage_ptr memory;  // for values; empty again after the request
  OutcomeData* out;

  std::string_view ns, name, subresource;
  Reviews* admission = nullptr;           // null: nobody reviews the request
  bus::Random* same_numbers = nullptr;    // the same in each run of a reviewed request
  bool aggregates = false;                // writes the rules of an aggregated ClusterRole
  const KindForm* form = nullptr;         // of a kind that has a definition; read it by form_of()
  const wire::Request* atomic = nullptr;  // the request, if it is atomic

  View view() const { return tx != nullptr ? tx->view() : env.state.committed(); }
  bool writes_status() const { return subresource == "status" || subresource == "approval"; }
  // Returns an object by name; empty if there is none, also for invalid names.
  Stored find(const schema::KindInfo& of, std::string_view in, std::string_view called) const {
    if (called.empty() || called.size() > kMaxName || in.size() > kMaxNs) return {};
    return view().find(of, in, called);
  }
};

}  // namespace kubus::store
