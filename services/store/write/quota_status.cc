#include "services/store/write/quota_status.h"

#include "services/store/kinds/values.h"
#include "services/store/write/own_status.h"

namespace kubus::store {
namespace {

json::object status_of(const Quota& quota, const json::object& object) {
  json::object used;
  for (const Quota::Limit& limit : quota.limits()) used[limit.resource] = limit.used.str();
  json::object out;
  out["hard"] = kinds::object_in(kinds::object_in(object, "spec"), "hard");
  out["used"] = std::move(used);
  return out;
}

}  // namespace

void write_quota_status(Environment& env, Transaction& tx) {
  static const schema::KindInfo& kQuotas = schema::builtin_kind("", "resourcequotas");
  for (const QuotaLedger::Changed& changed : env.quotas.take_changed(tx)) {
    Origin origin{.actor = "store", .cause_revisions = {changed.cause.value()}};
    for (const Quota& quota : changed.quotas) {
      Transaction::Savepoint before = tx.savepoint();
      Step done = write_own_status({env, tx, origin, kQuotas, changed.ns, quota.name()},
                                   [&](const json::object& o) { return status_of(quota, o); });
      if (done.refusal() == nullptr) continue;  // nobody reviews it, so it never waits
      tx.rollback(before);
      env.ports.log.error("the status of ResourceQuota " + changed.ns + "/" + quota.name() +
                          " can't be written: " + done.refusal()->message);
    }
  }
  env.quotas.forget(env.state.committed().revision());
}

}  // namespace kubus::store
