// The findings of nodes, the store, backups, claims and certificates, and of deletions that don't
// end.
#include <algorithm>

#include "schemas/access/v1/access_generated.h"
#include "schemas/bus/store_disk.h"
#include "schemas/core/v1/config_generated.h"
#include "schemas/core/v1/namespace_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/backups/consistency.h"
#include "services/common/kinds/backups/names.h"
#include "services/common/kinds/nodes/absence.h"
#include "services/common/kinds/nodes/conditions.h"
#include "services/common/kinds/nodes/holder.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/storage.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/indexes.h"

namespace kubus::diagnosis {
namespace {

constexpr int64_t kDay = 86'400;
constexpr int64_t kNodeStartSeconds = 30;
constexpr int64_t kProvisionSeconds = 60;

// Returns the StorageClass that an unbound claim names, if that doesn't exist.
std::optional<ObjectKey> missing_class(View& view, const Object& claim) {
  ObjectKey key{&schema::builtin_kind("storage.k8s.io", "StorageClass"), "",
                storage::class_of_claim(claim).value_or("")};
  if (key.name.empty() || !storage::volume_of(claim).empty()) return {};
  auto found = view.find(key);
  // Most users may not read classes, but the claim's Events.
  bool missing =
      found ? !*found
            : latest_warning(view, claim, "ProvisioningFailed", "storageclass.storage.k8s.io \"")
                  .has_value();
  return missing ? std::optional(key) : std::nullopt;
}

// Returns the certificate that the object holds, and how long before its end it is reported.
std::pair<std::string, int64_t> certificate_in(const Object& holder) {
  if (holder.kind().builtin_name() == "NodeCredential") {
    const auto* status = holder.as<access::v1::NodeCredential>()->status();
    return {status ? string_of(status->certificate()) : "", 28 * kDay};
  }
  if (holder.kind().builtin_name() == "ConfigMap") {
    // Every namespace has a copy of the cluster's CA.
    if (holder.ns() != "kube-system" || holder.name() != "kube-root-ca.crt") return {};
    for (const auto* entry : Elements(holder.as<core::v1::ConfigMap>()->data())) {
      if (text_of(entry->key()) == "ca.crt") return {string_of(entry->value()), 90 * kDay};
    }
    return {};
  }
  const auto* secret = holder.as<core::v1::Secret>();
  if (text_of(secret->type()) != "kubernetes.io/tls") return {};
  // cert-manager renews in time, also certificates that last only for hours.
  bool renewed = holder.annotation("cert-manager.io/certificate-name").has_value();
  for (const auto* entry : Elements(secret->data())) {
    if (text_of(entry->key()) != "tls.crt" || !entry->value()) continue;
    std::string pem(entry->value()->begin(), entry->value()->end());
    int64_t notice = renewed ? 600 : 28 * kDay;
    // kubus-acme renews when a third of the lifetime is left.
    if (holder.label(acme::kMark))
      notice = std::min(notice, (pki::end_of(pem) - pki::start_of(pem)) / 4);
    return {pem, notice};
  }
  return {};
}

// Returns when the last of a namespace's Pods has to end.
int64_t last_deadline(View& view, const Object& ns) {
  if (auto* indexes = dynamic_cast<Indexes*>(&view)) return indexes->last_deadline(ns.name());
  int64_t out = 0;
  auto pods = view.list(schema::builtin_kind("", "Pod"), ns.name());
  for (const Object& pod : pods.value_or(View::Objects()))
    out = std::max(out, pod.meta().deletion_timestamp().value_or(0));
  return out;
}

// Returns the sentence that names the first claim in the message of DiskPressure; "" if none.
std::string claim_that_fills(std::string_view message) {
  constexpr size_t kMaxKey = 63 + 1 + 253;
  std::string claim = between(message, nodes::kClaimNamed, " has ");
  // A node can write any message, and only a name may reach the Problem.
  if (claim.empty() || claim.size() > kMaxKey ||
      claim.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-./") != claim.npos)
    return "";
  return fmt::format(". The claim {} takes much of it", claim);
}

Verdict check_room(const Object& node) {
  const auto* status = node.as<core::v1::Node>()->status();
  auto found = [&](const core::v1::NodeCondition& c, const std::string& impact) {
    Finding out =
        finding_of(node, Reason::kNodeFull, impact + claim_that_fills(text_of(c.message())),
                   c.last_transition_time().value_or(creation_of(node)));
    out.message = string_of(c.message());
    return out;
  };
  const core::v1::NodeCondition* ended = nullptr;
  for (auto [type, impact] :
       {std::pair("DiskPressure", "The node's disk is full, so it evicts Pods"),
        std::pair("MemoryPressure", "The node's memory is full, so it evicts Pods"),
        std::pair("PIDPressure", "The node has too many processes, so it evicts Pods")}) {
    const auto* c = condition_in(status, type, "True");
    if (!c) continue;
    if (text_of(c->reason()) == nodes::kShortageEnded) {
      ended = c;
    } else if (claim_that_fills(text_of(c->message())).empty()) {
      return found(*c, impact);
    } else {
      return found(*c, "The node's disk is full, so it gets no new Pods");
    }
  }
  if (const auto* pool = condition_in(status, nodes::kPoolCondition, "True")) {
    if (text_of(pool->message()).starts_with(nodes::kPoolSetAside))
      return found(*pool, "Set-aside files are filling the node's pool");
    if (text_of(pool->reason()) == nodes::kPoolNearlyFull)
      return found(*pool, "The node's pool is nearly full, so its claims' writes may fail");
    Finding out = found(*pool, "The node can't use its pool");
    out.reason = Reason::kVolumeMissing;
    return out;
  }
  if (ended) {
    Finding out = found(*ended, "");
    out.impact = out.summary =
        "The node has room again, and waits a while before it takes new Pods";
    return out;
  }
  const auto* disk = condition_in(status, "DiskPressure", "False");
  std::string_view reason = disk ? text_of(disk->reason()) : "";
  if (reason != nodes::kDiskNearlyFull && reason != nodes::kVolumeDiskNearlyFull) return {};
  Finding out = found(*disk, reason == nodes::kDiskNearlyFull
                                 ? "The node's disk is nearly full, so it may evict Pods"
                                 : "A disk with volumes is nearly full, so their writes may fail");
  out.start = disk->last_heartbeat_time().value_or(out.start);  // the status hasn't changed
  return out;
}

Verdict check_clone(const Object& node) {
  auto refused = node.annotation(nodes::kRefusedMachine);
  if (!refused) return {};
  // The annotation has no time. The Problem keeps the time at which it was first seen.
  Finding out = finding_of(node, Reason::kNodeCloned,
                           "Two machines have started as this node, from copies of one disk. The "
                           "second one was refused, and may have the newer files",
                           last_write_of(node));
  out.message = fmt::format("the machine at {} runs the Pods, and the machine at {} runs none",
                            nodes::address_of_machine(node.annotation(nodes::kHolder).value_or("")),
                            nodes::address_of_machine(*refused));
  return out;
}

Verdict check_risk(const Object& claim) {
  const auto* c = condition_in(claim.as<core::v1::PersistentVolumeClaim>()->status(),
                               storage::kRiskCondition, "True");
  const storage::Risk* risk = c ? storage::risk_named(text_of(c->reason())) : nullptr;
  if (!risk) return {};
  Finding out = finding_of(claim, Reason::kVolumeAtRisk, std::string(risk->impact),
                           c->last_transition_time().value_or(creation_of(claim)));
  out.message = risk->reason;
  return out;
}

}  // namespace

Verdict check_claim(View& view, const Object& claim) {
  if (storage::phase_of(claim) == "Lost") {
    Finding out = finding_of(claim, Reason::kVolumeMissing, "The claim has lost its volume",
                             last_write_of(claim));
    out.missing = {&schema::builtin_kind("", "PersistentVolume"), "", storage::volume_of(claim)};
    out.message = fmt::format("PersistentVolume \"{}\" doesn't exist", out.missing->name);
    return out;
  }
  int64_t since = creation_of(claim);
  if (storage::is_bound(claim)) return check_risk(claim);
  if (!view.moment().lasted(since, kOrderSeconds)) return {};
  Finding out = finding_of(claim, Reason::kVolumeMissing, "The claim gets no volume", since);
  if ((out.missing = missing_class(view, claim))) {
    out.impact = out.summary = "The claim gets no volume: its StorageClass doesn't exist";
    out.message = fmt::format("StorageClass \"{}\" doesn't exist", out.missing->name);
    return out;
  }
  auto storage_class = view.find({&schema::builtin_kind("storage.k8s.io", "StorageClass"), "",
                                  storage::class_of_claim(claim).value_or("")});
  bool may_wait =
      !storage_class || (*storage_class && storage::waits_for_consumer(*storage_class) &&
                         !snapshots::is_clone(claim, *storage_class));
  if (may_wait && !claim.annotation(storage::kSelectedNode)) return {};
  if (!view.moment().lasted(last_write_of(claim), kProvisionSeconds)) return {};
  auto failed = latest_warning(view, claim, "ProvisioningFailed");
  out.message = failed ? failed->message : "no volume suits the claim, and none was created for it";
  if (auto provisioner = claim.annotation(storage::kClaimProvisioner)) {
    out.message = failed
                      ? fmt::format("the provisioner {} fails: {}", *provisioner, failed->message)
                      : fmt::format(
                            "the provisioner {} hasn't created a volume: check that its "
                            "driver is installed and runs",
                            *provisioner);
  }
  return out;
}

void blame_claims(View& view, Finding* finding) {
  if (has_phrase(finding->message, nodes::kDiskNotMounted))
    finding->reason = Reason::kVolumeMissing;
  for (const storage::PodClaim& used : storage::claims_of(finding->pod)) {
    ObjectKey key{&schema::builtin_kind("", "PersistentVolumeClaim"), finding->subject.ns,
                  used.name};
    auto claim = view.find(key);
    if (!claim) continue;
    if (!*claim || claim->terminating()) {
      finding->message = fmt::format("PersistentVolumeClaim \"{}\" {}", key.name,
                                     *claim ? "is being deleted" : "doesn't exist");
      finding->missing = key;
    } else if (Verdict own = check_claim(view, *claim);
               own && own->reason != Reason::kVolumeAtRisk) {
      finding->message = own->message;
      finding->missing = own->missing;
      finding->related = key;
    } else if (!storage::is_bound(*claim) && has_phrase(finding->message, phrase::kUnboundClaims)) {
      finding->related = key;
    } else {
      continue;
    }
    finding->reason = Reason::kVolumeMissing;
    return;
  }
  // Only the controller knows which node has the volume.
  if (!has_phrase(finding->message, phrase::kNotAttached)) return;
  if (auto refused = latest_warning(view, finding->pod, "FailedAttachVolume"))
    finding->message = refused->message;
}

Verdict check_node(View& view, const Object& node) {
  const auto* status = node.as<core::v1::Node>()->status();
  auto found = [&](Reason reason, const char* impact, const core::v1::NodeCondition* c) {
    int64_t created = creation_of(node);
    Finding out =
        finding_of(node, reason, impact, c ? c->last_transition_time().value_or(created) : created);
    out.message = c ? string_of(c->message()) : "it has never reported";
    return out;
  };
  if (const auto* c = condition_in(status, "Ready", "Unknown"))
    return found(Reason::kNodeLost, "The node doesn't report, so its Pods don't serve", c);
  if (const auto* c = condition_in(status, "MachineUnreachable", "True"))
    return found(Reason::kNodeLost, "The machine doesn't answer, so Services avoid its Pods", c);
  // A wrong address also keeps a guest from becoming ready, and this report names it.
  if (const auto* c = condition_in(status, pod_network::kPodNetworkIncomplete, "True")) {
    Finding out = found(Reason::kNodeNotReady, "The guest's Pods may not reach others, or DNS", c);
    if (view.moment().lasted(out.start, kOrderSeconds)) return out;
  }
  if (!condition_in(status, "Ready", "True")) {
    Finding out = found(Reason::kNodeNotReady, "The node isn't ready, so it gets no Pods",
                        condition_in(status, "Ready", "False"));
    if (view.moment().lasted(creation_of(node), kNodeStartSeconds) &&
        view.moment().lasted(out.start, kOrderSeconds))
      return out;
  }
  Verdict clone = check_clone(node);
  return clone ? clone : check_room(node);
}

Verdict check_absence(View& view, const Object& node) {
  const auto absence = nodes::absence_of(node);
  if (!absence || absence->is_planned || !absence->to ||
      view.moment().reached(*absence->to + kRestartSeconds))
    return {};
  Finding out = finding_of(node, Reason::kRestarted,
                           "It was away without a planned shutdown, and is back", absence->from);
  out.is_recovering = true;
  return out;
}

Verdict check_store(View& view, const Object& ns) {
  auto disk = ns.annotation(wire::kStoreDiskAnnotation);
  if (!disk || ns.name() != "kube-system") return {};
  bool full = *disk == wire::kStoreDiskFull;
  // The annotation has no time. The Problem keeps the time at which it was first seen.
  Finding out = finding_of(ns, Reason::kStoreFull,
                           full ? "The store's disk is nearly full, so it accepts only deletes"
                                : "The store's disk is nearly full, so the history is shortened",
                           view.moment().now);
  out.message = "a machine of the control plane is short of disk space";
  return out;
}

Verdict check_backups(View& view, const Object& report) {
  auto time_at = [&](const char* key) {
    return codec::parse_time(report.annotation(key).value_or(""));
  };
  auto saved = time_at(backups::kSavedAt), overdue = time_at(backups::kOverdueAt);
  if (auto damage = report.annotation(backups::kDamage)) {
    Finding out = finding_of(report, Reason::kBackupFailed, "Backups are damaged or missing",
                             creation_of(report));
    out.message = *damage;
    return out;
  }
  if (auto error = report.annotation(backups::kError)) {
    Finding out = finding_of(report, Reason::kBackupFailed, "The last backup has failed",
                             time_at(backups::kFailedAt).value_or(creation_of(report)));
    out.message = *error;
    if (saved) out.remaining = "The last complete one is from " + codec::format_time(*saved);
    return out;
  }
  if (!saved || !overdue || !view.moment().reached(*overdue)) return {};
  Finding out =
      finding_of(report, Reason::kBackupOverdue, "A scheduled backup is overdue", *overdue);
  out.message = "the last one is from " + codec::format_time(*saved);
  return out;
}

Verdict check_claim_backup(const Object& claim) {
  auto database =
      backups::database_named(claim.annotation(backups::kChangedAnnotation).value_or(""));
  if (database == backups::Database::kNone) return {};
  Finding out = finding_of(claim, Reason::kBackupInconsistent,
                           fmt::format("The last backup of its database may be corrupt. Its Pod "
                                       "needs `backup.kubus.io/database: {}`",
                                       backups::name_of(database)),
                           last_write_of(claim));
  out.message = "the database's files changed while the backup copied them";
  return out;
}

Verdict check_settings(const Object& object) {
  for (const settings::MachineEntry& machine : settings::machines_of(object)) {
    if (machine.state != settings::kRefused || machine.generation != object.generation()) continue;
    Finding out = finding_of(object, Reason::kSettingRefused,
                             "A machine can't run with these settings, and keeps its former ones",
                             last_write_of(object));
    out.message = machine.name + ": " + machine.message;
    return out;
  }
  return {};
}

Verdict check_certificate(View& view, const Object& holder) {
  auto [pem, notice] = certificate_in(holder);
  int64_t end = pem.empty() ? 0 : pki::end_of(pem);
  if (end == 0 || !view.moment().reached(end - notice)) return {};
  bool expired = view.moment().reached(end);
  const char* whose =
      holder.kind().builtin_name() == "ConfigMap" ? "The cluster's CA" : "Its certificate";
  Finding out =
      finding_of(holder, expired ? Reason::kCertificateExpired : Reason::kCertificateExpiring,
                 fmt::format("{} {}", whose, expired ? "has expired" : "expires soon"),
                 std::max(expired ? end : end - notice, last_write_of(holder)));
  out.message = fmt::format("the certificate {} at {}", expired ? "expired" : "expires",
                            codec::format_time(end));
  if (int64_t hours = (end - view.moment().now) / 3600; !expired && hours >= 2) {
    out.impact = hours >= 48 ? fmt::format("{} expires in {} days", whose, (hours + 12) / 24)
                             : fmt::format("{} expires in {} hours", whose, hours);
  }
  return out;
}

Verdict check_deletion(View& view, const Object& object) {
  auto since = object.meta().deletion_timestamp();
  if (!since || !view.moment().lasted(*since, kDeletionSeconds)) return {};
  Finding out = finding_of(object, Reason::kDeletionStuck, "Its deletion is stuck", *since);
  out.message = fmt::format("it waits for the finalizer {}",
                            fmt::join(strings_of(object.meta().finalizers()), ", "));
  if (object.kind().builtin_name() != "Namespace") return out;
  if (!view.moment().lasted(last_deadline(view, object), kDeletionSeconds)) return {};
  const auto* ns = object.as<core::v1::Namespace>();
  std::vector<std::string> parts;
  for (const char* type : {"NamespaceContentRemaining", "NamespaceFinalizersRemaining"}) {
    if (const auto* c = condition_in(ns->status(), type, "True"))
      parts.push_back(string_of(c->message()));
  }
  if (!parts.empty()) {
    out.message = fmt::format("{}", fmt::join(parts, ". "));
  } else if (Elements(object.meta().finalizers()).empty()) {
    out.message += fmt::format(
        "{}", fmt::join(strings_of(get(ns->spec(), &core::v1::NamespaceSpec::finalizers)), ", "));
  }
  return out;
}

}  // namespace kubus::diagnosis
