// The context of one operation, and the functions that run the verbs. Loop thread only; nothing
// here outlives the turn.
#pragma once

#include <boost/json/fwd.hpp>
#include <boost/json/storage_ptr.hpp>
#include <string>
#include <string_view>

#include "bus/ports/ports.h"
#include "services/store/allocator/allocator.h"
#include "services/store/audit/audit_log.h"
#include "services/store/auth/authorizer.h"
#include "services/store/executor/brake.h"
#include "services/store/executor/lookup_cache.h"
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
}  // namespace kubus::wire

namespace kubus::store {

class AdmissionPass;
class CustomWrite;
class Definitions;
class OutlineKeeper;
class PageText;
class SideWork;

namespace json = boost::json;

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
  AuditLog* audit = nullptr;
  bool cloud_provider = false;         // whether one describes the machines of new nodes
  int64_t pod_eviction_seconds = 300;  // of the tolerations that Pods get by default
  // Returns the members that are silent, impaired or far behind. Not set in a single store.
  std::function<std::vector<std::string>()> members_behind = {};
  // Returns the members that haven't reported kKindsFormat. Not set in a single store.
  std::function<std::vector<std::string>()> members_outdated = {};
  LookupCache lookups = {};
  QuotaLedger quotas = {};
  Brake brake = {};
  // Set by the executor.
  OutlineKeeper* outline = nullptr;
  SideWork* side = nullptr;
  std::shared_ptr<Definitions> definitions = nullptr;
};

struct Caller {
  std::string_view actor;
  const wire::Identity* identity = nullptr;      // whose permissions apply; null: the actor's own
  const wire::Identity* impersonator = nullptr;  // who acts as `identity`; null: nobody else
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
  AdmissionPass* admission = nullptr;  // null: no admission subscribers
  bool aggregates = false;             // writes the rules of an aggregated ClusterRole
  CustomWrite* custom = nullptr;       // set in writes of objects whose kind has a definition

  View view() const { return tx != nullptr ? tx->view() : env.state.committed(); }
  // Returns an object by name; empty if there is none, also for invalid names.
  Stored find(const schema::KindInfo& of, std::string_view in, std::string_view called) const;
};

// Each fills scope.out or returns an error. The caller undoes changes of failed operations.
Status run_create(Scope& s);
Status run_token(Scope& s, const json::object& request);
// Answers an object of a transient kind.
Status run_review(Scope& s, json::object review);
Status run_update(Scope& s);
Status run_patch(Scope& s);
Status run_apply(Scope& s);
Status run_remove(Scope& s);
Status run_remove_collection(Scope& s);
Status run_get(Scope& s);
Status run_list(Scope& s);
Status run_events_after(Scope& s);
Status run_heads(Scope& s);
Status run_history(Scope& s);
Status run_trace(Scope& s);
Status run_connect(Scope& s);
Status run_archive(Scope& s);
Status run_rekey(Scope& s);
Status run_purge(Scope& s);
Status run_audit(Scope& s);

struct PageLimits {
  size_t objects = 0, bytes = 0;
  bool live = false;         // ListQuery::live_pages
  PageText* text = nullptr;  // receives the objects in place of ListPage::items
};
// One page of the objects that the operation's selectors match. Shared by list and delete of a
// collection.
Status select_page(Scope& s, const PageLimits& limits, ListPage* page);
// Moves a page to the outcome of its list.
void fill_outcome(ListPage page, PageText* text, OutcomeData* out);
// The last revision at a time (unix ns). kBadRequest: nothing had happened yet.
Result<Revision> revision_at(const View& view, int64_t time_ns);
// The lane that the operation is on. kBadRequest: it is malformed.
Result<Lane> lane_of(const wire::Operation& op, const schema::KindInfo* kind);

}  // namespace kubus::store
