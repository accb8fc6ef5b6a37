#include "cli/objects/pruning.h"

#include <fmt/format.h>

#include <cstdio>
#include <set>
#include <tuple>

#include "cli/objects/changes.h"
#include "cli/objects/printer.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/selectors/selectors.h"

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

// Returns whether -l selects the object, only this manager applies it, it has no owner, and it
// isn't terminating. Warns if another manager is the only obstacle.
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
  return applied && !other;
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
  return out;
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
