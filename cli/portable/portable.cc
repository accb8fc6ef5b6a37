#include "cli/portable/portable.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <cctype>
#include <filesystem>
#include <map>
#include <set>

#include "cli/portable/cleaning.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/object_meta.h"
#include "services/common/host/os/files.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/undo/step.h"

namespace kubus::cli {
namespace portable {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

// `kubectl apply` copies the object into an annotation, and annotations have this limit.
constexpr size_t kMaxAnnotationBytes = size_t{256} * 1024;

struct File {
  std::string text;
  bool secret = false;
};

struct Plan {
  std::map<std::string, File> files;                              // by path in the directory
  std::map<std::string, std::map<std::string, size_t>> left_out;  // by reason and resource
  std::set<std::string> notes;
  std::set<std::string> forbidden;  // resources
  // Objects, as in "storageclasses/local": those that manifests refer to, and the exported ones.
  std::set<std::string> needed, exported;
};

// Returns "" for an object that is exported. `selecting`: the Services that have a selector.
std::string_view reason_to_omit(const Object& object, const json::value& value,
                                const std::set<std::string>& selecting) {
  const schema::KindInfo& kind = object.kind();
  if (is_created_by_cluster(object, value)) return "created by the cluster";
  // Whoever has the name of a user of Kubus in the other cluster must not get that user's rights.
  bool is_of_user = among(kind.builtin_resource(), {"rolebindings", "clusterrolebindings"}) &&
                    object.name().starts_with("kubus:user:");
  if (is_of_user || needs_kubus(object, value)) return "specific to Kubus";
  bool derived = kind.builtin_resource() == "endpoints" &&
                 selecting.contains(fmt::format("{}/{}", object.ns(), object.name()));
  // Operators also adopt custom objects that people wrote.
  if (derived || returns_with_owner(kind, value) ||
      (kind.number < schema::kFirstCustomNumber && controller_reference(object) != nullptr))
    return "owned by a controller";
  if (has_finished(kind, value)) return "finished";
  bool released = kind.builtin_resource() == "persistentvolumes" &&
                  text_in(value_in(value, "status"), "phase") == "Released";
  return object.terminating() || released ? "terminating or released" : "";
}

// kubectl reads folders in alphabetical order.
const char* folder_of(Stage stage) {
  constexpr std::array kFolders{"1-definitions", "2-namespaces", "3-cluster",  "4-configuration",
                                "5-workloads",   "6-custom",     "7-admission"};
  return kFolders.at(static_cast<size_t>(stage));
}

// Returns a harmless file name. The names of roles, for example, may be any text of any length.
std::string file_name(std::string_view name) {
  constexpr size_t kMaxLength = 200;
  std::string out;
  for (unsigned char c : name) {
    bool plain = std::isalnum(c) != 0 || c == '-' || (c == '.' && !out.empty());
    out += plain ? std::string(1, static_cast<char>(c)) : fmt::format("%{:02X}", c);
  }
  if (out.size() <= kMaxLength) return out;
  return fmt::format("{}_{:x}", out.substr(0, kMaxLength), std::hash<std::string>()(out));
}

void note_requirements(const Object& object, const json::value& manifest, Plan* plan) {
  const schema::KindInfo& kind = object.kind();
  std::string_view resource = kind.builtin_resource();
  const json::value& spec = value_in(manifest, "spec");
  auto need = [&](std::string_view what, std::string_view name) {
    if (!name.empty()) plan->needed.insert(fmt::format("{}/{}", what, name));
  };
  if (resource == "persistentvolumeclaims") {
    need("storageclasses", text_in(spec, "storageClassName"));
    need("persistentvolumes", text_in(spec, "volumeName"));
    plan->notes.emplace("the files in volumes aren't exported; copy them before workloads start");
  }
  if (resource == "persistentvolumes" && !object_in(spec, "nodeAffinity").empty()) {
    plan->notes.emplace(
        "local volumes are pinned to nodes; change their nodeAffinity if the other cluster's "
        "nodes have other names");
  }
  for (const json::value& claim : array_in(spec, "volumeClaimTemplates"))
    need("storageclasses", text_in(value_in(claim, "spec"), "storageClassName"));
  need("ingressclasses", text_in(spec, "ingressClassName"));
  need("gatewayclasses", text_in(spec, "gatewayClassName"));
  if (kind.number >= schema::kFirstCustomNumber || kind.group == "gateway.networking.k8s.io") {
    need("customresourcedefinitions", kind.qualified_resource());
    plan->notes.emplace("custom objects need their definitions first; if they fail, apply again");
  }
  if (resource == "jobs")
    plan->notes.insert(fmt::format("the Job {}/{} hasn't finished, and starts from the beginning",
                                   object.ns(), object.name()));
  std::string text = json::serialize(manifest);
  if (text.find("kubus.io") != std::string::npos)
    plan->notes.emplace("some manifests mention kubus.io; only Kubus acts on those settings");
  if (text.size() >= kMaxAnnotationBytes)
    plan->notes.emplace("some objects are so large that `kubectl apply` needs --server-side");
}

void add(const Object& object, const json::value& value, Plan* plan) {
  const schema::KindInfo& kind = object.kind();
  json::value manifest = manifest_of(object, value);
  note_requirements(object, manifest, plan);
  fs::path path = fs::path(folder_of(stage_of(kind))) / file_name(object.ns()) /
                  file_name(kind.qualified_resource()) / (file_name(object.name()) + ".yaml");
  plan->files[path.string()] = {codec::to_yaml(manifest), kind.builtin_resource() == "secrets"};
  plan->exported.insert(fmt::format("{}/{}", kind.resource, object.name()));
}

Result<std::vector<Object>> read_all(Session& session, const ManifestExport& options, Plan* plan) {
  std::vector<Selection> selections;
  if (!options.ns.empty())
    selections.push_back({&schema::builtin_kind("", "namespaces"), "", {options.ns}});
  // The session silently keeps to the built-in kinds if it can't read the others.
  if (auto custom = read_objects(session, {&custom_kinds(), "", {}}, "", "", {}); !custom)
    return custom.error();
  session.ask_for_kinds();
  for (const schema::KindInfo* kind : session.kinds().kinds()) {
    if (!kind->stored || describes_cluster(*kind)) continue;
    if (kind->builtin_resource() == "secrets" && !options.with_secrets) continue;
    if (kind->namespaced || options.ns.empty()) selections.push_back({kind, options.ns, {}});
  }
  std::vector<Object> all;
  for (const Selection& selection : selections) {
    auto objects = read_objects(session, selection, "", "", {});
    if (objects) {
      all.insert(all.end(), objects->begin(), objects->end());
    } else if (objects.error().code == Code::kForbidden) {
      // Kubus' own kinds are only counted, so nothing is missing without them.
      if (selection.kind->group == "kubus.io") continue;
      plan->forbidden.insert(selection.kind->qualified_resource());
    } else {
      return objects.error();
    }
  }
  return all;
}

void sort_out(const std::vector<Object>& objects, const ManifestExport& options, Plan* plan) {
  std::set<std::string> selecting;
  for (const Object& object : objects) {
    if (object.kind().builtin_resource() != "services") continue;
    if (!object_in(codec::part_to_value(object.kind(), object.bytes(), "spec"), "selector").empty())
      selecting.insert(fmt::format("{}/{}", object.ns(), object.name()));
  }
  for (const Object& object : objects) {
    json::value value = codec::to_value(object.kind(), object.bytes());
    if (std::string_view reason = reason_to_omit(object, value, selecting); !reason.empty()) {
      ++plan->left_out[std::string(reason)][object.kind().resource];
      continue;
    }
    add(object, value, plan);
    if (!options.with_secrets && object.annotation("meta.helm.sh/release-name"))
      plan->notes.emplace(
          "Helm keeps its releases in Secrets; to upgrade them, use --with-secrets");
  }
}

// Writes into a hidden folder first. The directory itself can't be replaced: it may be a mount
// point, or the working directory.
Status write_files(const fs::path& directory, const std::map<std::string, File>& files) {
  const fs::path staging = directory / ".incomplete";
  std::error_code error;
  bool created = fs::create_directory(directory, error);
  if (error || !fs::create_directory(staging, error)) {
    return Error(Code::kBadRequest, fmt::format("can't write to {}: {}", directory.string(),
                                                error ? error.message() : "it isn't empty"));
  }
  Status status;
  std::set<fs::path> stages;
  for (const auto& [name, file] : files) {
    fs::path path = staging / name;
    stages.insert(*fs::path(name).begin());
    status = make_directories(path.parent_path().string());
    if (status)
      status = write_in_place(path.string(), file.text, {.mode = file.secret ? kSecretMode : 0666});
    if (!status) break;
  }
  for (auto stage = stages.begin(); status && stage != stages.end(); ++stage) {
    fs::rename(staging / *stage, directory / *stage, error);
    if (!error) continue;
    status = Error(Code::kInternal, fmt::format("{}: {}", directory.string(), error.message()));
    for (auto moved = stages.begin(); moved != stage; ++moved)
      fs::remove_all(directory / *moved, error);
  }
  fs::remove_all(staging, error);
  if (!status && created) fs::remove(directory, error);
  return status;
}

void print_report(const Plan& plan, const ManifestExport& options) {
  fmt::print("wrote {} {} of {} to {}\n", plan.files.size(),
             plan.files.size() == 1 ? "manifest" : "manifests",
             options.ns.empty() ? "all namespaces" : "the namespace " + printable(options.ns),
             printable(options.directory));
  fmt::print("left out:\n  the cluster's state, such as Nodes, Events and Leases\n");
  if (!options.ns.empty()) fmt::print("  objects that belong to no namespace\n");
  if (!options.with_secrets) fmt::print("  Secrets; --with-secrets includes them\n");
  for (const auto& [reason, counts] : plan.left_out) {
    std::vector<std::string> parts;
    for (const auto& [resource, count] : counts)
      parts.push_back(fmt::format("{} ({})", resource, count));
    fmt::print("  {}: {}\n", reason, fmt::join(parts, ", "));
  }
  for (const std::string& name : plan.needed) {
    if (!plan.exported.contains(name))
      fmt::print("note: the other cluster needs {}, which isn't exported\n", printable(name));
  }
  for (const std::string& note : plan.notes) fmt::print("note: {}\n", printable(note));
}

}  // namespace
}  // namespace portable

Status export_manifests(Session& session, const ManifestExport& options) {
  namespace fs = std::filesystem;
  const std::string& directory = options.directory;
  std::error_code error;
  if (fs::exists(directory, error) &&
      !(fs::is_directory(directory, error) && fs::is_empty(directory, error))) {
    return Error(Code::kBadRequest,
                 fmt::format("{} isn't an empty directory; name an empty or a new one", directory));
  }
  portable::Plan plan;
  auto objects = portable::read_all(session, options, &plan);
  if (!objects) return objects.error();
  portable::sort_out(*objects, options, &plan);
  bool permitted = plan.forbidden.empty();
  if (permitted || !plan.files.empty()) {
    if (Status s = portable::write_files(directory, plan.files); !s) return s;
    portable::print_report(plan, options);
  }
  if (permitted) return {};
  return Error(Code::kForbidden,
               fmt::format("{}: you may not read {}",
                           plan.files.empty() ? "nothing was exported" : "the export is incomplete",
                           fmt::join(plan.forbidden, ", ")));
}

}  // namespace kubus::cli
