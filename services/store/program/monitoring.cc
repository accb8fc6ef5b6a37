#include "services/store/program/monitoring.h"

#include <set>

#include "bus/metrics/metrics.h"
#include "services/common/host/pki/pki.h"

namespace kubus::store {
namespace {

void total(const char* name, const char* help, auto value, const metrics::Labels& labels = {}) {
  metrics::raise_to(metrics::counter(name, help, labels), static_cast<double>(value));
}
void level(const char* name, const char* help, auto value, const metrics::Labels& labels = {}) {
  metrics::gauge(name, help, labels).Set(static_cast<double>(value));
}

}  // namespace

void update_metrics(const MemberStats& member) {
  constexpr const char* kLag = "kubus_store_member_lag_revisions";
  constexpr const char* kLagHelp = "How far a member that responds is behind.";
  level("kubus_store_has_leader", "1 if the replicated store has a leader.", member.has_leader);
  level("kubus_store_is_leader", "1 if the member that answers leads.", member.leads);
  total("kubus_store_leader_changes_seen_total", "Leaders since this member started.",
        member.leader_changes);
  level("kubus_store_members", "Members of the replicated store.", member.members);
  level("kubus_store_members_responding", "Members that were heard in the last second.",
        member.responding);
  static std::set<std::string> ever;
  for (const auto& [name, lag] : member.lag) ever.insert(name);
  for (const std::string& name : ever)
    level(kLag, kLagHelp, member.lag.contains(name) ? member.lag.at(name) : 0, {{"member", name}});
}

void update_metrics(Store& store, const schema::Registry& kinds) {
  const ExecutorStats& executor = store.stats();
  for (auto [result, count] : {std::pair("read", executor.reads),
                               {"write", executor.writes},
                               {"late", executor.late},
                               {"busy", store.intake_stats().busy}})
    total("kubus_store_requests_total", "Requests that ran, or were refused for lack of time.",
          count, {{"type", result}});
  total("kubus_store_busy_seconds_total", "Time spent running requests.",
        static_cast<double>(executor.run_ns) / 1e9);

  total("kubus_audit_accesses_dropped_total", "Records of accesses that gave way to newer ones.",
        store.accesses().dropped());

  StateStats state = store.state().stats();
  View view = store.state().committed();
  total("kubus_store_changes_total", "Durable changes of objects.", state.changes);
  level("kubus_store_revision", "The latest revision.", view.revision().value());
  level("kubus_store_writable", "1 if all writes are accepted.", store.state().room() == Room::kOk);
  level("kubus_store_free_bytes", "Room left on the disk and in the map of the tables.",
        state.free_bytes);
  level("kubus_store_history_bytes", "Size of the history on disk.", state.past_bytes);
  level("apiserver_storage_size_bytes", "Size of the tables on disk.", state.engine_used);
  for (const schema::KindInfo* kind : kinds.kinds()) {
    if (!kind->stored) continue;
    level("apiserver_storage_objects", "Stored objects.", view.count(*kind, std::nullopt),
          {{"resource", kind->qualified_resource()}});
  }
  if (store.cluster_ca().empty()) return;
  level("kubus_ca_expiration_timestamp_seconds", "When the cluster's CA expires.",
        pki::end_of(store.cluster_ca()));
}

}  // namespace kubus::store
