#include "cli/plan/helm_upgrade.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>

#include "cli/plan/helm_release.h"
#include "cli/plan/three_way.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/history/plan/operations.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;
using plan::Operation;

constexpr std::string_view kHelmHook = "helm.sh/hook", kHookPolicy = "helm.sh/hook-delete-policy";

std::string_view helm_annotation(const json::value& object, std::string_view name) {
  return text_in(object_in(object_in(object, "metadata"), "annotations"), name);
}

// Whether the annotation, a list with commas, has the word.
bool lists_word(const Manifest& hook, std::string_view annotation, std::string_view word) {
  std::string list = to_lower(helm_annotation(hook.value, annotation));
  std::erase(list, ' ');
  return fmt::format(",{},", list).find(fmt::format(",{},", word)) != std::string::npos;
}

// Unlike an ObjectKey, it doesn't depend on the version, or on who defines a custom kind.
std::string helm_identity(const ObjectKey& key) {
  return fmt::format("{}/{}/{}/{}", key.kind->group, key.kind->kind, key.ns, key.name);
}

// Helm has the types of Kubernetes' own groups only, and treats definitions as custom objects.
bool helm_knows_type(const schema::KindInfo& kind) {
  constexpr std::string_view kOthers[] = {"apiextensions.k8s.io", "apiregistration.k8s.io",
                                          "gateway.networking.k8s.io"};
  return !kind.custom && std::ranges::count(kOthers, kind.group) == 0 &&
         (kind.group.find('.') == std::string::npos || kind.group.ends_with(".k8s.io"));
}

class UpgradeWriter {
 public:
  UpgradeWriter(Session& session, const HelmOptions& options)
      : session_(session), options_(options) {}

  Result<HelmUpgrade> run(const std::vector<Manifest>& manifests) && {
    auto release = read_helm_release(session_, options_.ns, options_.release);
    if (!release) return release.error();
    if (Status s = *release ? read_former(**release) : Status(); !s) return s.error();
    if (!*release) {
      note("ReleaseInstalled", {},
           fmt::format("The namespace {} has no release {}, so Helm would install it.", options_.ns,
                       options_.release));
    }
    std::string action = *release ? "upgrade" : "install";
    add_hooks(manifests, "pre-" + action);
    for (const Manifest& manifest : manifests) {
      if (helm_annotation(manifest.value, kHelmHook).empty()) add_object(manifest);
    }
    for (const auto& [id, manifest] : former_) add_deletion(manifest.key);
    ++stage_;
    add_hooks(manifests, "post-" + action);
    if (!status_) return status_.error();
    return std::move(out_);
  }

 private:
  Status read_former(const HelmRelease& release) {
    server_side_ = release.server_side;
    auto all = read_rendered("helm get manifest " + options_.release, release.manifest, options_.ns,
                             session_.kinds());
    if (!all) {
      all.error().code = Code::kInvalid;
      return all.error();
    }
    for (Manifest& one : *all) former_.emplace(helm_identity(one.key), std::move(one));
    return {};
  }

  // Returns the object in the cluster; null if there is none, or after an error.
  json::value read_live(const ObjectKey& key) {
    if (!status_) return nullptr;
    auto object = session_.get(key);
    if (object) return codec::to_value(object->kind(), object->bytes());
    if (object.error().code != Code::kNotFound) status_ = object.error();
    return nullptr;
  }

  Operation& add(const ObjectKey& key, Operation::Verb verb, json::value body = nullptr) {
    Operation& op = out_.operations.emplace_back(operation_on(key, verb));
    op.body = std::move(body);
    op.field_manager = "helm";
    op.stage = stage_;
    op.force = options_.force_conflicts;
    exists_[helm_identity(key)] = verb != Operation::Verb::kDelete;
    return op;
  }

  static plan::ObjectName name_of(const ObjectKey& key) {
    return plan::name_of(operation_on(key, {}));
  }

  void note(const char* type, plan::ObjectName object, const std::string& text) {
    std::string label = object.kind.empty() ? "" : to_lower(object.kind) + "/" + object.name + " ";
    out_.notes.push_back(
        {.type = type, .object = std::move(object), .text = printable(label + text)});
  }

  // Returns the object with the label and the annotations that make it a part of the release.
  json::object marked(json::object object) const {
    json::object& metadata = make_object(object, "metadata");
    make_object(metadata, "labels")["app.kubernetes.io/managed-by"] = "Helm";
    json::object& annotations = make_object(metadata, "annotations");
    annotations["meta.helm.sh/release-name"] = options_.release;
    annotations["meta.helm.sh/release-namespace"] = options_.ns;
    return object;
  }

  void add_object(const Manifest& manifest) {
    const ObjectKey& key = manifest.key;
    json::object wanted = marked(manifest.value.as_object());
    auto former = former_.extract(helm_identity(key));
    json::value live = read_live(key);
    if (!live.is_null() && !former && marked(live.get_object()) != live.get_object()) {
      out_.refusals.push_back(
          {name_of(key),
           fmt::format("it exists, and Helm would refuse to adopt it: its label "
                       "app.kubernetes.io/managed-by and its annotations meta.helm.sh/release-name "
                       "and release-namespace must be Helm, {} and {}",
                       options_.release, printable(options_.ns))});
    } else if (server_side_ || live.is_null()) {
      add(key, server_side_ ? Operation::Verb::kApply : Operation::Verb::kCreate, wanted);
    } else {
      const json::object& was = former ? former.mapped().value.as_object() : wanted;
      // For other types Helm compares only the two manifests, so edits by hand stay.
      bool typed = helm_knows_type(*key.kind);
      json::object patch = three_way_patch(typed ? key.kind->type : nullptr, was, wanted,
                                           typed ? live.get_object() : was);
      for (const char* name : {"apiVersion", "kind"}) patch.erase(name);
      if (patch.empty()) return;
      add(key, Operation::Verb::kPatch, std::move(patch)).patch_type =
          typed ? Operation::PatchType::kStrategic : Operation::PatchType::kMerge;
    }
  }

  void add_deletion(const ObjectKey& key) {
    json::value live = read_live(key);
    if (helm_annotation(live, "helm.sh/resource-policy") == "keep") {
      note("ObjectKept", name_of(key), "would leave the release, and stay in the cluster.");
    } else if (!live.is_null()) {
      add(key, Operation::Verb::kDelete);
    }
  }

  bool exists(const ObjectKey& key) {
    auto planned = exists_.find(helm_identity(key));
    return planned != exists_.end() ? planned->second : !read_live(key).is_null();
  }

  // Adds three stages: Helm deletes the hooks of an earlier run, creates the new ones and waits for
  // them, and deletes those that have succeeded. It never deletes a definition.
  void add_hooks(const std::vector<Manifest>& manifests, const std::string& event) {
    std::vector<const Manifest*> hooks;
    for (const Manifest& manifest : manifests) {
      if (lists_word(manifest, kHelmHook, event)) hooks.push_back(&manifest);
    }
    auto delete_by = [&](std::string_view policy, bool by_default) {
      for (const Manifest* hook : hooks) {
        bool applies = lists_word(*hook, kHookPolicy, policy) ||
                       (by_default && helm_annotation(hook->value, kHookPolicy).empty());
        if (applies && hook->key.kind->builtin_resource() != "customresourcedefinitions" &&
            exists(hook->key))
          add(hook->key, Operation::Verb::kDelete);
      }
      ++stage_;
    };
    delete_by("before-hook-creation", true);
    for (const Manifest* hook : hooks) {
      add(hook->key, server_side_ ? Operation::Verb::kApply : Operation::Verb::kCreate,
          hook->value);
      // Helm waits only for these kinds. The others are their accounts and settings.
      std::string_view resource = hook->key.kind->builtin_resource();
      if (resource == "jobs" || resource == "pods")
        note("HookRuns", name_of(hook->key), fmt::format("would run as a {} hook.", event));
    }
    ++stage_;
    delete_by("hook-succeeded", false);
  }

  Session& session_;
  const HelmOptions& options_;
  bool server_side_ = false;
  std::map<std::string, Manifest> former_;  // of the release, until the new manifests have them
  std::map<std::string, bool> exists_;      // after the operations so far
  uint64_t stage_ = 0;
  Status status_;  // the first failure of a read
  HelmUpgrade out_;
};

}  // namespace

Result<HelmUpgrade> helm_upgrade(Session& session, const HelmOptions& options,
                                 const std::vector<Manifest>& manifests) {
  return UpgradeWriter(session, options).run(manifests);
}

Operation operation_on(const ObjectKey& key, Operation::Verb verb) {
  Operation op;
  op.verb = verb;
  op.api_version = key.kind->api_version();
  op.kind = key.kind->kind;
  op.ns = key.ns;
  op.name = key.name;
  op.propagation = Operation::Propagation::kBackground;
  return op;
}

}  // namespace kubus::cli
