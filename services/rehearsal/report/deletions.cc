// The volumes and other objects that are deleted, and what a rehearsal can't know.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/inquiry/data_loss.h"
#include "services/history/inquiry/object_reads.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

// Whether the object only exists because of another one, or has notes of its own.
bool is_derived(const Object& object) {
  static constexpr std::string_view kResources[] = {"pods",
                                                    "endpoints",
                                                    "controllerrevisions",
                                                    "addresssets",
                                                    "customkinds",
                                                    "lastoutputs",
                                                    "localsnapshots",
                                                    "volumestandbys",
                                                    "persistentvolumeclaims",
                                                    "persistentvolumes",
                                                    "volumeattachments",
                                                    "loadbalanceraddresses"};
  std::string_view resource = object.kind().builtin_resource();
  return std::ranges::count(kResources, resource) > 0 || snapshots::is_automatic_snapshot(object) ||
         !diagnosis::controller_uid(object).empty() ||
         (resource == "configmaps" && object.name() == "kube-root-ca.crt") ||
         (resource == "serviceaccounts" && object.name() == "default");
}

// `volume` is empty if the asker may not read it.
std::string fate_of_data(Trial& trial, const Object& volume) {
  using enum inquiry::DataFate;
  auto fate = inquiry::fate_after_claim(volume);
  if (fate == kUnknown) return " Its data is lost unless the volume's reclaim policy is Retain.";
  std::string name = trial.name(volume.key());
  if (fate == kStays) return fmt::format(" {} keeps the data.", name);
  return fmt::format(" {} is then deleted with its data{}.", name,
                     fate == kWaits ? ", after the time in which an undo restores it" : "");
}

// Whether a Service with this spec gets a load balancer that Kubus doesn't serve itself.
bool has_outside_balancer(Trial& trial, const boost::json::value& spec) {
  if (text_in(spec, "type") != "LoadBalancer") return false;
  const std::string_view named = text_in(spec, "loadBalancerClass");
  if (!named.empty()) return named != "kubus.io/local";
  const Object cluster = trial.last_known(settings::key());
  if (!cluster) return false;
  const auto options = codec::part_to_value(cluster.kind(), cluster.bytes(), "spec");
  const std::string_view provider = text_in(options, "cloudProvider");
  return provider == cloud_controller::kProvider ||
         (!provider.empty() && text_in(options, "loadBalancerRange").empty());
}

void note_lost_balancers(Trial& trial) {
  const schema::KindInfo& services = schema::builtin_kind("", "services");
  auto part = [&](const Object& service, const char* name) {
    return codec::part_to_value(services, service.bytes(), name);
  };
  for (const Span* span : trial.record.of(services)) {
    if (!span->first || span->first.terminating()) continue;
    if (!span->is_leaving() && text_in(part(span->last, "spec"), "type") == "LoadBalancer")
      continue;
    const auto status = part(span->first, "status");
    if (array_in(object_in(status, "loadBalancer"), "ingress").empty() ||
        !has_outside_balancer(trial, part(span->first, "spec")))
      continue;
    trial.note("LoadBalancerLost", Level::kWarning, span->first.key(),
               fmt::format("{} {} give up its load balancer and external address. After an undo, "
                           "the provider may assign another address.",
                           trial.name(span->first.key()), kWould));
  }
}

// The losses that the fork doesn't show as a deletion of a claim or volume.
void note_exposed_data(Trial& trial) {
  auto note = [&](const inquiry::DataLoss& loss) {
    if (loss.destroys())
      trial.note("DataLost", Level::kWarning, loss.holder, fmt::format("{}.", loss.text()));
  };
  auto policy_of = [](const Object& volume) {
    return string_in(codec::part_to_value(volume.kind(), volume.bytes(), "spec"),
                     "persistentVolumeReclaimPolicy");
  };
  const schema::KindInfo& volumes = schema::builtin_kind("", "persistentvolumes");
  for (const Span* span : trial.record.of(volumes)) {
    if (!span->first || span->is_leaving() || policy_of(span->first) == policy_of(span->last))
      continue;
    note(inquiry::loss_of_volume(span->first,
                                 inquiry::fate_under_policy(span->first, policy_of(span->last))));
  }
  for (const Span* span : trial.record.of(schema::builtin_kind("kubus.io", "queues"))) {
    if (span->is_removed()) note({span->first.key(), inquiry::DataFate::kDeleted});
  }
  const schema::Registry& kinds = trial.fork.admin().kinds();
  for (const Span* span : trial.record.of(snapshots::kind())) {
    if (span->is_removed())
      note(
          inquiry::loss_of_snapshot(span->first, trial.written.contains(span->first.key()), kinds));
  }
  auto note_standby = [&](const Object& object) {
    const standbys::Standby standby(object);
    const ObjectKey source{&schema::builtin_kind("", "nodes"), "", standby.source};
    if (standby.state.has_copy()) note(inquiry::loss_of_standby(object, trial.last_known(source)));
  };
  for (const Span* span : trial.record.of(standbys::kind())) {
    if (span->is_removed() && trial.written.contains(span->first.key())) note_standby(span->first);
  }
  // No fork removes the finalizers of Kubernetes' snapshot controller.
  for (const auto& [id, span] : trial.record.spans) {
    if (id.first.kind->group != snapshots::kApiGroup || !span.is_removed() || span.deleted)
      continue;
    for (const Object& snapshot : trial.list(snapshots::kind(), id.first.ns)) {
      if (storage::is_owned_by(snapshot, span.last))
        note(inquiry::loss_of_snapshot(snapshot, false, kinds));
    }
  }
  for (const Span* span : trial.record.of(schema::builtin_kind("", "nodes"))) {
    if (!span->is_removed() || !trial.written.contains(span->first.key())) continue;
    for (const Object& volume : trial.list(volumes, "")) {
      if (inquiry::lies_on(volume, span->first))
        note(inquiry::loss_of_volume(volume, inquiry::DataFate::kStranded));
    }
    for (const Object& snapshot : trial.list(snapshots::kind(), ""))
      note(inquiry::loss_with_node(snapshot, span->first.name(), kinds));
    for (const Object& object : trial.list(standbys::kind(), "")) {
      if (standbys::Standby(object).target == span->first.name()) note_standby(object);
    }
  }
}

void note_volumes(Trial& trial) {
  const schema::KindInfo& volumes = schema::builtin_kind("", "persistentvolumes");
  std::set<std::string, std::less<>> covered;
  for (const Span* span : trial.record.of(schema::builtin_kind("", "persistentvolumeclaims"))) {
    if (span->first && !span->is_leaving() &&
        storage::requested(span->last) > storage::requested(span->first)) {
      trial.note("VolumeGrows", Level::kWarning, span->last.key(),
                 fmt::format("{} {} grow, and a claim can't shrink again.",
                             trial.name(span->last.key()), kWould));
    }
    if (!span->is_removed()) continue;
    std::string volume = storage::volume_of(span->first);
    covered.insert(volume);
    // The claim of an ephemeral volume is a part of its Pod.
    if (text_of(get(controller_reference(span->first), &meta::v1::OwnerReference::kind)) == "Pod")
      continue;
    ObjectKey key = span->first.key();
    Object known = volume.empty() ? Object() : trial.last_known({&volumes, "", volume});
    if (known && !trial.sight().reads(known.key())) known = {};
    std::string data = volume.empty() ? "" : fate_of_data(trial, known);
    Note& note = trial.note("VolumeDeleted", volume.empty() ? Level::kInfo : Level::kWarning, key,
                            fmt::format("{} {} be deleted{}.{}", trial.name(key), kWould,
                                        span->deleted ? "" : " once no Pod uses it", data));
    if (inquiry::fate_after_claim(known) == inquiry::DataFate::kStays)
      note.consequence.reason = plan::kRetained;
  }
  for (const Span* span : trial.record.of(volumes)) {
    if (!span->is_removed() || covered.contains(span->first.name())) continue;
    if (span->last.annotation(moves::kMovedTo)) continue;
    if (span->was_expiring() && !trial.written.contains(span->first.key())) continue;
    trial.note("VolumeDeleted", Level::kWarning, span->first.key(),
               fmt::format("{} {} be deleted{}.", trial.name(span->first.key()), kWould,
                           span->deleted ? "" : " once no claim uses it"));
  }
}

void note_system_roles(Trial& trial) {
  for (const char* resource : {"clusterroles", "clusterrolebindings"}) {
    for (const Span* span :
         trial.record.of(schema::builtin_kind("rbac.authorization.k8s.io", resource))) {
      ObjectKey key = span->last.key();
      if (!span->is_removed() || trial.last_known(key).uid() != span->first.uid() ||
          (key.name != "cluster-admin" && !key.name.starts_with("system:")))
        continue;
      trial.note(
          "SystemRoleDeleted", Level::kWarning, key,
          fmt::format("Everybody who depends on {} {} lose permissions.", trial.name(key), kWould));
    }
  }
}

// Returns the kinds of custom objects whose operators would see the change, as far as the asker
// may know them. Sets `any` also for the others.
std::set<std::string> kinds_with_operators(Trial& trial, bool* any) {
  std::set<std::string> out;
  auto add = [&](const ObjectKey& key) {
    if (key.kind == nullptr || !diagnosis::is_custom(*key.kind)) return;
    *any = true;
    if (trial.written.contains(key) || trial.sight().reads(key))
      out.insert(printable(fmt::format("{}.{}", key.kind->resource, key.kind->group)));
  };
  std::vector<ObjectKey> keys;
  for (const auto& [id, span] : trial.record.spans) {
    keys.push_back(id.first);
    const auto* owner = controller_reference(span.last);
    if (owner == nullptr) continue;
    const schema::KindInfo* kind = kind_of_owner(
        trial.fork.admin().kinds(), text_of(owner->api_version()), text_of(owner->kind()));
    if (kind != nullptr)
      keys.push_back({kind, kind->namespaced ? id.first.ns : "", string_of(owner->name())});
  }
  std::ranges::for_each(keys, add);
  return out;
}

// The fork runs no CronJobs and no autoscalers, and has no certificates.
void add_timed(Trial& trial) {
  std::vector<std::string> names;
  for (const ObjectKey& key : trial.written) {
    std::string_view resource = key.kind->builtin_resource();
    if (resource != "secrets" && resource != "cronjobs" && resource != "horizontalpodautoscalers")
      continue;
    auto present = inquiry::read_object(trial.fork.admin(), key);
    if (present && (resource != "secrets" ||
                    (present->field("type") == "kubernetes.io/tls" && trial.sight().reads(key))))
      names.push_back(trial.name(key));
  }
  if (names.empty()) return;
  trial.not_rehearsed.push_back(
      {"Time", names,
       fmt::format("runs of CronJobs, autoscaling and the end of certificates ({}).",
                   enumeration(names))});
}

void add_skipped(Trial& trial, const char* type, std::string_view what,
                 const std::set<std::string>& skipped, bool named) {
  if (skipped.empty()) return;
  plan::NotRehearsed out{.type = type};
  if (named) std::ranges::transform(skipped, std::back_inserter(out.names), printable);
  out.text = fmt::format("what {} would do to the controllers' writes{}.", what,
                         named ? fmt::format(" ({})", enumeration(out.names)) : "");
  trial.not_rehearsed.push_back(std::move(out));
}

}  // namespace

void note_deletions(Trial& trial) {
  note_volumes(trial);
  note_exposed_data(trial);
  note_lost_balancers(trial);
  note_system_roles(trial);
  std::vector<ObjectKey> deleted;
  for (const auto& [id, span] : trial.record.spans) {
    if (span.is_removed() && !span.was_expiring() && !is_derived(span.first) &&
        !trial.written.contains(id.first))
      deleted.push_back(id.first);
  }
  std::map<std::string, std::vector<ObjectKey>> groups;  // by namespace
  for (const ObjectKey& key : deleted) {
    if (trial.sight().reads(key)) {
      groups[key.ns].push_back(key);
    } else {
      trial.note("ObjectsDeleted", Level::kInfo, key, "");
    }
  }
  for (const auto& [ns, keys] : groups) {
    std::vector<std::string> names;
    for (const ObjectKey& key : keys) names.push_back(trial.name(key));
    plan::Consequence& consequence =
        trial
            .note("ObjectsDeleted", Level::kInfo, keys[0],
                  fmt::format("{} {} be deleted too.", enumeration(names), kWould))
            .consequence;
    consequence.count = keys.size();
    if (keys.size() > 1) consequence.object = {.ns = ns};
  }
}

void note_unknowns(Trial& trial) {
  if (trial.written.contains(settings::key()))
    trial.not_rehearsed.push_back(
        {"Settings", {}, "whether the machines accept the settings, and what follows from them."});
  auto is_new = [](const Span* span) { return !span->first; };
  if (std::ranges::any_of(trial.record.of(schema::builtin_kind("", "pods")), is_new)) {
    trial.not_rehearsed.push_back(
        {"Containers", {}, "whether the containers start and pass their probes."});
  } else if (!trial.changes.empty()) {
    trial.not_rehearsed.push_back({"Containers", {}, "how the running containers react."});
  }
  add_timed(trial);
  auto is_balancer = [&](const Span* span) {
    auto spec = codec::part_to_value(span->last.kind(), span->last.bytes(), "spec");
    return !span->is_leaving() && trial.written.contains(span->last.key()) &&
           text_in(spec, "type") == "LoadBalancer";
  };
  if (std::ranges::any_of(trial.record.of(schema::builtin_kind("", "services")), is_balancer))
    trial.not_rehearsed.push_back({"LoadBalancers", {}, "whether load balancers get an address."});
  bool any = false;
  std::set<std::string> kinds = kinds_with_operators(trial, &any);
  if (any) {
    std::vector<std::string> names(kinds.begin(), kinds.end());
    trial.not_rehearsed.push_back(
        {"Operators", names,
         fmt::format("what the operators of {} would do.",
                     names.empty() ? "custom objects" : enumeration(names))});
  }
  auto lists = [&](std::string_view group, std::string_view resource) {
    return trial.sight().lists(schema::builtin_kind(group, resource), "");
  };
  Skipped skipped = trial.fork.skipped();
  add_skipped(trial, "Webhooks", "webhooks", skipped.webhooks,
              !skipped.webhooks.empty() &&
                  lists("admissionregistration.k8s.io", "mutatingwebhookconfigurations") &&
                  lists("admissionregistration.k8s.io", "validatingwebhookconfigurations"));
  add_skipped(trial, "Subscribers", "admission subscribers", skipped.subscribers,
              !skipped.subscribers.empty() && lists("kubus.io", "admissionsubscribers"));
}

}  // namespace kubus::rehearsal
