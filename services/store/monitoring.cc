#include "services/store/monitoring.h"

#include "bus/metrics/metrics.h"
#include "services/common/pki/pki.h"

namespace kubus::store {

void update_metrics(Store& store, const schema::Registry& kinds, const std::string& cluster_ca) {
  auto total = [](const char* name, const char* help, auto value,
                  const metrics::Labels& labels = {}) {
    metrics::raise_to(metrics::counter(name, help, labels), static_cast<double>(value));
  };
  auto level = [](const char* name, const char* help, auto value,
                  const metrics::Labels& labels = {}) {
    metrics::gauge(name, help, labels).Set(static_cast<double>(value));
  };
  const ExecutorStats& executor = store.stats();
  for (auto [result, count] : {std::pair("read", executor.reads),
                               {"write", executor.writes},
                               {"late", executor.late},
                               {"busy", store.intake_stats().busy}})
    total("kubus_store_requests_total", "Requests that ran, or were refused for lack of time.",
          count, {{"type", result}});
  total("kubus_store_busy_seconds_total", "Time spent running requests.",
        static_cast<double>(executor.run_ns) / 1e9);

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
  if (cluster_ca.empty()) return;
  level("kubus_ca_expiration_timestamp_seconds", "When the cluster's CA expires.",
        pki::end_of(cluster_ca));
}

}  // namespace kubus::store
