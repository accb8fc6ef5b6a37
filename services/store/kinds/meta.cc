#include "services/store/kinds/meta.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/value_set.h"
#include "services/common/kinds/admission/values.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxAnnotationBytes = 256 * 1024;
constexpr size_t kSuffixLength = 5;
constexpr size_t kMaxGeneratedName = 63;
constexpr int kNameAttempts = 8;

constexpr std::array<std::string_view, 3> kStandardFinalizers = {"kubernetes", "orphan",
                                                                 "foregroundDeletion"};

// Returns a name that is not in use, unless all attempts fail: then the executor rejects it.
std::string generated_name(const Context& ctx, std::string_view prefix) {
  prefix = utf8_prefix(prefix, kMaxGeneratedName - kSuffixLength);
  std::string name;
  for (int i = 0; i < kNameAttempts; ++i) {
    name = std::string(prefix) + ctx.random.suffix(kSuffixLength);
    if (!ctx.lookup.get({&ctx.kind, std::string(ctx.ns), name})) break;
  }
  return name;
}

void check_names(const KindBehaviour& kind, const json::object& meta, FieldErrors* errors) {
  std::string_view name = text_in(meta, "name"), prefix = text_in(meta, "generateName");
  if (!prefix.empty()) {
    std::string_view bare = prefix.back() == '-' ? prefix.substr(0, prefix.size() - 1) : prefix;
    std::string wrong = kind.check_name(bare);
    if (!wrong.empty()) errors->invalid("metadata.generateName", json::value(prefix), wrong);
  }
  if (name.empty()) {
    errors->required("metadata.name", "a name or generateName is needed");
  } else if (std::string wrong = kind.check_name(name); !wrong.empty()) {
    errors->invalid("metadata.name", json::value(name), wrong);
  }
}

void check_finalizers(const json::array& finalizers, bool needs_domain, FieldErrors* errors) {
  bool orphan = false, foreground = false;
  for (size_t i = 0; i < finalizers.size(); ++i) {
    std::string_view f = text_of(finalizers[i]);
    // Clients expect the path of the list for malformed names, and that of the element otherwise.
    std::string wrong = validation::check_qualified_name(f);
    if (!wrong.empty()) errors->invalid("metadata.finalizers", finalizers[i], wrong);
    if (needs_domain && !is_among(kStandardFinalizers, f) && f.find('/') == std::string_view::npos)
      errors->invalid(indexed("metadata.finalizers", i), finalizers[i], check_finalizer(f));
    orphan = orphan || f == "orphan";
    foreground = foreground || f == "foregroundDeletion";
  }
  if (orphan && foreground) {
    errors->invalid("metadata.finalizers", finalizers,
                    "orphan and foregroundDeletion cannot be combined");
  }
}

// Whether `text` is VERSION or GROUP/VERSION.
bool is_api_version(std::string_view text) {
  size_t slash = text.find('/');
  if (slash == std::string_view::npos) return !text.empty();
  return slash > 0 && slash + 1 < text.size() &&
         text.find('/', slash + 1) == std::string_view::npos;
}

void check_owner(const json::object& owner, const std::string& path, FieldErrors* errors) {
  for (const char* key : {"apiVersion", "kind", "name", "uid"}) {
    if (text_in(owner, key).empty()) errors->invalid(joined(path, key), "", "must not be empty");
  }
  std::string_view version = text_in(owner, "apiVersion");
  if (!version.empty() && !is_api_version(version)) {
    errors->invalid(joined(path, "apiVersion"), json::value(version),
                    "must be VERSION or GROUP/VERSION");
  }
  if (version == "v1" && text_in(owner, "kind") == "Event")
    errors->invalid(path, owner, "an Event cannot own objects");
}

void check_owners(const json::array& owners, FieldErrors* errors) {
  int controllers = 0;
  for (size_t i = 0; i < owners.size(); ++i) {
    const json::object& owner = object_of(owners[i]);
    check_owner(owner, indexed("metadata.ownerReferences", i), errors);
    controllers += flag_in(owner, "controller") ? 1 : 0;
  }
  if (controllers > 1) {
    errors->invalid("metadata.ownerReferences", owners, "only one owner can be the controller");
  }
}

void check_deletion(const json::object& before, const json::object& meta, FieldErrors* errors) {
  if (!has(before, "deletionTimestamp")) return;
  const codec::ValueSet old(array_in(before, "finalizers"));
  for (const json::value& f : array_in(meta, "finalizers")) {
    if (!old.contains(f)) {
      errors->forbidden("metadata.finalizers",
                        "no finalizer can be added to an object that is being deleted");
      return;
    }
  }
}

}  // namespace

std::string check_finalizer(std::string_view name) {
  std::string wrong = validation::check_qualified_name(name);
  if (!wrong.empty()) return wrong;
  if (is_among(kStandardFinalizers, name) || name.find('/') != std::string_view::npos) return "";
  return "must have a domain, as in example.com/cleanup, or be a standard finalizer";
}

std::vector<std::string> finalizer_warnings(const json::object* before, const json::object& after) {
  std::vector<std::string> out;
  const json::array& finalizers = array_in(object_in(after, "metadata"), "finalizers");
  if (finalizers.empty()) return out;
  const json::array none;
  const codec::ValueSet old(before ? array_in(object_in(*before, "metadata"), "finalizers") : none);
  for (const json::value& f : finalizers) {
    std::string_view name = text_of(f);
    if (is_among(kStandardFinalizers, name) || name.find('/') != name.npos || old.contains(f))
      continue;
    out.push_back(
        fmt::format("metadata.finalizers: \"{}\": prefer a name with a domain and a path, such as "
                    "example.com/cleanup, which no other program uses by accident",
                    name));
    break;
  }
  return out;
}

void add_finalizer(json::object& object, std::string_view finalizer) {
  json::array& finalizers = make_array(make_object(object, "metadata"), "finalizers");
  if (std::find(finalizers.begin(), finalizers.end(), json::value(finalizer)) == finalizers.end())
    finalizers.emplace_back(finalizer);
}

void check_labels(const json::object& labels, const std::string& path, FieldErrors* errors) {
  for (const auto& [key, v] : labels) {
    std::string wrong = validation::check_qualified_name(key);
    if (!wrong.empty()) errors->invalid(path, json::value(key), wrong);
    // A local volume has the entire name of its node in this label.
    if (key == "kubernetes.io/hostname" && validation::check_dns1123_subdomain(text_of(v)).empty())
      continue;
    wrong = validation::check_label_value(text_of(v));
    if (!wrong.empty()) errors->invalid(path, v, wrong);
  }
}

void check_annotations(const json::object& annotations, const std::string& path,
                       FieldErrors* errors) {
  size_t bytes = 0;
  for (const auto& [key, v] : annotations) {
    bytes += key.size() + text_of(v).size();
    std::string wrong = validation::check_qualified_name(to_lower(key));
    if (!wrong.empty()) errors->invalid(path, json::value(key), wrong);
  }
  if (bytes > kMaxAnnotationBytes) errors->too_long(path, kMaxAnnotationBytes);
}

Status prepare_meta(Context& ctx, json::object& object) {
  json::object& meta = make_object(object, "metadata");
  std::string_view ns = text_in(meta, "namespace");
  if (ctx.kind.namespaced && !ns.empty() && ns != ctx.ns) {
    return Error(Code::kBadRequest, "the object's namespace (" + std::string(ns) +
                                        ") is not the request's (" + std::string(ctx.ns) + ")");
  }
  if (!text_in(meta, "resourceVersion").empty() && text_in(meta, "resourceVersion") != "0") {
    return Error(Code::kInternal,
                 "resourceVersion cannot be set on an object that is to be created");
  }
  for (const char* key : {"resourceVersion", "deletionTimestamp", "deletionGracePeriodSeconds",
                          "selfLink", "generation"}) {
    meta.erase(key);
  }
  if (ctx.kind.namespaced) {
    meta["namespace"] = ctx.ns;
  } else {
    meta.erase("namespace");
  }
  std::string_view prefix = text_in(meta, "generateName");
  if (text_in(meta, "name").empty() && !prefix.empty()) meta["name"] = generated_name(ctx, prefix);
  meta["uid"] = ctx.random.uuid();
  meta["creationTimestamp"] = codec::format_time(ctx.now_unix_seconds);
  return {};
}

Status carry_meta(const json::object& before, json::object& after) {
  const json::object& old = object_in(before, "metadata");
  json::object& meta = make_object(after, "metadata");
  for (const char* key : {"name", "namespace"}) {
    std::string_view now = text_in(meta, key), was = text_in(old, key);
    // Tools such as Kustomize also write a namespace into objects that have none.
    if (!now.empty() && !was.empty() && now != was) {
      return Error(Code::kBadRequest, "the " + std::string(key) + " of the object (" +
                                          std::string(now) + ") is not that of the request (" +
                                          std::string(was) + ")");
    }
  }
  for (const char* key : {"name", "namespace", "uid", "creationTimestamp", "deletionTimestamp",
                          "deletionGracePeriodSeconds", "generation", "selfLink", "generateName"}) {
    carry(old, meta, key);
  }
  return {};
}

void check_meta(const KindBehaviour& kind, const json::object* before, const json::object& object,
                FieldErrors* errors) {
  const json::object& meta = object_in(object, "metadata");
  if (before == nullptr) {
    check_names(kind, meta, errors);
  } else {
    check_deletion(object_in(*before, "metadata"), meta, errors);
  }
  check_labels(object_in(meta, "labels"), "metadata.labels", errors);
  check_annotations(object_in(meta, "annotations"), "metadata.annotations", errors);
  check_finalizers(array_in(meta, "finalizers"), !kind.is_custom(), errors);
  check_owners(array_in(meta, "ownerReferences"), errors);
}

std::string check_path_segment(std::string_view name) {
  if (name == "." || name == "..") return "may not be '.' or '..'";
  if (name.find('/') != std::string_view::npos) return "may not contain '/'";
  return name.find('%') == std::string_view::npos ? "" : "may not contain '%'";
}

}  // namespace kubus::store::kinds
