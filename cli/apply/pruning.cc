#include "cli/apply/pruning.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cstdio>
#include <set>
#include <tuple>

#include "bus/kit/requests.h"
#include "cli/objects/changes.h"
#include "cli/objects/printer.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/references/references.h"

namespace kubus::cli {
namespace {

// kubectl also prunes Namespaces and PersistentVolumes, wherever they came from.
constexpr const char* kPrunedByDefault[] = {"core/v1/ConfigMap",
                                            "core/v1/Endpoints",
                                            "core/v1/PersistentVolumeClaim",
                                            "core/v1/Pod",
                                            "core/v1/ReplicationController",
                                            "core/v1/Secret",
                                            "core/v1/Service",
                                            "batch/v1/Job",
                                            "batch/v1/CronJob",
                                            "networking.k8s.io/v1/Ingress",
                                            "apps/v1/DaemonSet",
                                            "apps/v1/Deployment",
                                            "apps/v1/ReplicaSet",
                                            "apps/v1/StatefulSet"};

Result<std::vector<const schema::KindInfo*>> pruned_kinds(const Invocation& call,
                                                          const schema::Registry& kinds) {
  std::vector<std::string> names = call.options.list("prune-allowlist");
  if (names.empty()) names.assign(std::begin(kPrunedByDefault), std::end(kPrunedByDefault));
  std::vector<const schema::KindInfo*> out;
  for (const std::string& name : names) {
    std::vector<std::string> parts = split(name, '/');
    const schema::KindInfo* kind =
        parts.size() == 3 ? kinds.by_kind(parts[0] == "core" ? "" : parts[0], parts[1], parts[2])
                          : nullptr;
    if (kind == nullptr || !kind->served() || kind->transient) {
      return Error(Code::kBadRequest,
                   fmt::format("--prune-allowlist takes a kind of the cluster, such as "
                               "core/v1/ConfigMap or apps/v1/Deployment, not \"{}\"",
                               printable(name)));
    }
    kind = &kinds.storage_version(*kind);
    if (std::ranges::count(out, kind) == 0) out.push_back(kind);
  }
  return out;
}

void warn_of_spared(const Object& object, std::string_view why) {
  std::fflush(stdout);
  fmt::print(stderr, "Warning: --prune keeps {}{}{}: {}\n",
             printable(display_name(object.kind(), object.name())),
             object.ns().empty() ? "" : " -n ", object.ns(), printable(why));
}

// The annotations or labels with which deployment tools are told not to delete an object.
constexpr std::pair<const char*, const char*> kMarksToKeep[] = {
    {"helm.sh/resource-policy", "keep"},
    {"argocd.argoproj.io/sync-options", "prune=false"},
    {"argocd.argoproj.io/sync-options", "prune=confirm"},
    {"argocd.argoproj.io/sync-options", "delete=false"},
    {"kustomize.toolkit.fluxcd.io/prune", "disabled"},
    {"cli-utils.sigs.k8s.io/on-remove", "keep"},
    {"client.lifecycle.config.k8s.io/deletion", "detach"},
    {"kapp.k14s.io/delete-strategy", "orphan"}};

// Returns the key of such a mark of the object; "" if it has none.
std::string_view mark_to_keep(const Object& object) {
  for (auto [key, wanted] : kMarksToKeep) {
    for (std::optional<std::string_view> values : {object.annotation(key), object.label(key)}) {
      for (std::string_view value : split_text(values.value_or(""), ',')) {
        if (to_lower(trimmed(value)) == wanted) return key;
      }
    }
  }
  return "";
}

// Drops the deletions that would take a marked claim with them, such as that of its namespace.
Status spare_marked_data(Session& session, std::vector<ApplyStep>* deletions) {
  auto losses = inquiry::data_losses(session, proposals_of(*deletions));
  if (!losses) return losses.error();
  for (const inquiry::DataLoss& loss : *losses) {
    auto holder = session.get(loss.holder);
    if (!holder || mark_to_keep(*holder).empty()) continue;
    std::erase_if(*deletions, [&](const ApplyStep& step) {
      if (std::ranges::count(loss.causes, step.manifest.key) == 0) return false;
      warn_of_spared(step.before, fmt::format("{} would be deleted with it, and has the mark {}",
                                              display_name(holder->kind(), holder->name()),
                                              mark_to_keep(*holder)));
      return true;
    });
  }
  return {};
}

bool is_configuration(const ApplyStep& step) {
  const std::string_view resource = step.manifest.key.kind->builtin_resource();
  return resource == "configmaps" || resource == "secrets";
}

// Returns the references that an object can still need after the command.
std::vector<references::Reference> needs_of(const Object& holder,
                                            const std::vector<Manifest>& applied) {
  if (holder.terminating()) return {};
  const auto manifest = std::ranges::find(applied, holder.key(), &Manifest::key);
  boost::json::object value = manifest != applied.end()
                                  ? manifest->value.as_object()
                                  : codec::to_value(holder.kind(), holder.bytes()).as_object();
  const std::string_view phase = text_in(object_in(value, "status"), "phase");
  if (phase == "Succeeded" || phase == "Failed") return {};
  make_object(value, "metadata")["namespace"] = holder.ns();
  // A ControllerRevision has the template where a patch of its workload would.
  if (boost::json::object spec = object_in(object_in(value, "data"), "spec"); !spec.empty())
    value["spec"] = std::move(spec);
  return references::references_of(holder.kind(), value);
}

// Drops the deletions of ConfigMaps and Secrets without which a remaining Pod couldn't restart, or
// a rollback would fail. A later prune deletes them.
Status spare_needed_configuration(Session& session, const std::vector<Manifest>& applied,
                                  std::vector<ApplyStep>* deletions) {
  std::set<std::string> namespaces;
  std::set<ObjectKey> deleted;
  for (const ApplyStep& step : *deletions) {
    deleted.insert(step.manifest.key);
    if (is_configuration(step)) namespaces.insert(step.manifest.key.ns);
  }
  std::vector<Object> holders;
  for (const std::string& ns : namespaces) {
    for (const char* word : {"pods", "replicasets", "controllerrevisions", "cronjobs"}) {
      auto page = session.list_all(*schema::builtin_registry().by_user_word(word), ns, "", "");
      if (!page && page.error().code != Code::kForbidden) return page.error();
      if (page) holders.insert(holders.end(), page->items.begin(), page->items.end());
    }
  }
  auto read = [&](const ObjectKey& key) {
    auto found = session.get(key);
    return found ? *found : Object();
  };
  for (const Object& holder : holders) {
    for (const references::Reference& need : needs_of(holder, applied)) {
      if (need.optional || !deleted.contains(need.target)) continue;
      const auto step = std::ranges::find(*deletions, need.target,
                                          [](const ApplyStep& one) { return one.manifest.key; });
      if (step == deletions->end() || !is_configuration(*step) ||
          deleted.contains(diagnosis::workload_key(holder, read)))
        continue;
      warn_of_spared(step->before, display_name(holder.kind(), holder.name()) + " still needs it");
      deletions->erase(step);
    }
  }
  return {};
}

// Returns whether -l selects the object, only this manager applies it, it has no owner and no mark
// to keep it, and it isn't terminating. Warns if another manager or a mark is the only obstacle.
bool is_prunable(const Object& object, const Invocation& call) {
  boost::json::value metadata = codec::part_to_value(object.kind(), object.bytes(), "metadata");
  if (object.terminating() || !array_in(metadata, "ownerReferences").empty()) return false;
  auto selector = selectors::LabelSelector::parse(call.options.text("selector"));
  const boost::json::object& labels = object_in(metadata, "labels");
  auto label = [&](std::string_view key) {
    return labels.contains(key) ? std::optional(text_in(labels, key)) : std::nullopt;
  };
  if (!selector || !selector->matches(label)) return false;
  bool applied = false;
  std::optional<std::string_view> other;
  for (const boost::json::value& entry : array_in(metadata, "managedFields")) {
    if (!text_in(entry, "subresource").empty()) continue;
    std::string_view manager = text_in(entry, "manager");
    bool applies = text_in(entry, "operation") == "Apply";
    if (manager == call.options.text("field-manager")) {
      applied |= applies;
    } else if (applies || manager == "helm") {  // Helm 3 creates and patches
      other = manager;
    }
  }
  if (applied && other)
    warn_of_spared(object, fmt::format("the manager \"{}\" applies it too", *other));
  if (!applied || other) return false;
  std::string_view mark = mark_to_keep(object);
  if (!mark.empty()) warn_of_spared(object, fmt::format("it has the mark {}", mark));
  return mark.empty();
}

}  // namespace

void add_prune_options(Options* options) {
  options->flag("prune",
                "Delete objects that this field manager has applied and that the manifests lack; "
                "needs -l or --all");
  options->flag("all", "With --prune: whatever their labels");
  options->list("prune-allowlist", "GROUP/VERSION/KIND",
                "With --prune: these kinds instead of workloads, Services, Endpoints, Ingresses, "
                "claims, ConfigMaps and Secrets");
}

Status check_prune_options(const Invocation& call, const selectors::LabelSelector& selector) {
  bool all = call.options.flag("all");
  if (all && !selector.everything())
    return Error(Code::kBadRequest, "--all can't be combined with -l");
  if (!call.options.flag("prune")) {
    if (!call.options.given("prune-allowlist")) return {};
    return Error(Code::kBadRequest, "--prune-allowlist needs --prune");
  }
  if (all || !selector.everything()) return {};
  return Error(Code::kBadRequest,
               "--prune needs -l to select the objects that it may delete, or --all");
}

Result<std::vector<ApplyStep>> deletions_of(Session& session, const Invocation& call,
                                            const std::vector<Manifest>& manifests) {
  std::vector<ApplyStep> out;
  if (!call.options.flag("prune")) return out;
  auto kinds = pruned_kinds(call, session.kinds());
  if (!kinds) return kinds.error();
  // By names, because a kind that the manifests define has a number of its own.
  auto identity = [](const ObjectKey& key) {
    return std::tuple(key.kind->qualified_resource(), key.ns, key.name);
  };
  std::set<std::tuple<std::string, std::string, std::string>> kept;
  for (const Manifest& m : manifests) {
    kept.insert(identity(m.key));
    // Deleting either of these would delete the manifest's object.
    kept.emplace("namespaces", "", m.key.ns);
    kept.emplace("customresourcedefinitions.apiextensions.k8s.io", "",
                 m.key.kind->qualified_resource());
  }
  std::set<std::string> namespaces{""};
  for (const Manifest& m : selected_manifests(call, manifests)) namespaces.insert(m.key.ns);
  for (const std::string& ns : namespaces) {
    for (const schema::KindInfo* kind : *kinds) {
      if (kind->namespaced == ns.empty()) continue;
      auto page = session.list_all(*kind, ns, call.options.text("selector"), "");
      if (!page) {
        bool forbidden = page.error().code == Code::kForbidden;
        return Error(Code::kInvalid,
                     fmt::format("--prune can't list {}: {}{}", kind->qualified_resource(),
                                 printable(page.error().message),
                                 forbidden ? "; name other kinds with --prune-allowlist" : ""));
      }
      for (Object& object : page->items) {
        ObjectKey key = object.key();
        if (kept.contains(identity(key)) || !is_prunable(object, call)) continue;
        out.push_back({.manifest = {"--prune", std::move(key), nullptr},
                       .prunes = true,
                       .before = std::move(object)});
      }
    }
  }
  if (Status s = spare_marked_data(session, &out); !s) return s.error();
  if (Status s = spare_needed_configuration(session, selected_manifests(call, manifests), &out); !s)
    return s.error();
  return out;
}

std::vector<inquiry::ProposedWrite> proposals_of(const std::vector<ApplyStep>& steps) {
  std::vector<inquiry::ProposedWrite> out;
  for (const ApplyStep& step : steps) {
    if (step.prunes) out.push_back({step.manifest.key});
    if (!step.prunes && step.before) out.push_back({step.manifest.key, step.manifest.value});
  }
  return out;
}

Status postpone_deletions_of_data(Session& session, const std::string& guard,
                                  std::vector<ApplyStep>* steps, wire::RequestT* transaction) {
  auto losses = inquiry::data_losses(session, proposals_of(*steps));
  if (!losses) return losses.error();
  std::set<ObjectKey> causes;
  for (const inquiry::DataLoss& loss : *losses)
    causes.insert(loss.causes.begin(), loss.causes.end());
  boost::json::object mark;
  make_object(make_object(mark, "metadata"), "annotations")[guards::kPrunedAnnotation] = guard;
  for (size_t i = 0; i < steps->size(); ++i) {
    ApplyStep& step = (*steps)[i];
    if (!step.prunes || !causes.contains(step.manifest.key)) continue;
    if (auto tried = send_step(session, step, true); !tried)
      return refusal_of(step.manifest, tried.error());
    step.postponed = true;
    wire::RequestT patch = kit::merge_patch_request(
        step.manifest.key, boost::json::serialize(mark),
        {.field_manager = std::string(guards::kPruneManager), .return_object = false});
    transaction->operations[i] = std::move(patch.operations[0]);
  }
  return {};
}

Result<bool> send_deletion(Session& session, const Invocation& call, ApplyStep step) {
  bool spared = false;
  Status done = retry_on_conflict([&]() -> Status {
    auto outcome = send_step(session, step, call.options.flag("dry-run"));
    if (outcome) return {};
    if (outcome.error().code != Code::kConflict) return outcome.error();
    auto current = session.get(step.manifest.key);
    if (!current) return current.error();
    spared = current->uid() != step.before.uid() || !is_prunable(*current, call);
    step.before = *std::move(current);
    return spared ? Status() : Status(outcome.error());
  });
  if (spared) warn_of_spared(step.before, "it changed while the command ran");
  if (done) return !spared;
  if (done.error().code == Code::kNotFound) return false;
  return done.error();
}

}  // namespace kubus::cli
