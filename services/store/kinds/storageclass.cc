// StorageClass: parameters and topologies.
#include "services/store/kinds/storageclass.h"

#include <map>
#include <set>

#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/store/kinds/default_class.h"
#include "services/store/kinds/pod_warnings.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxParameters = 512;
constexpr size_t kMaxParameterBytes = 256 * 1024;

const KindInfo& storage_class_kind() {
  return schema::builtin_kind("storage.k8s.io", "storageclasses");
}

// Keys of labels and their allowed values.
using Topology = std::map<std::string_view, std::set<std::string_view>>;

Topology check_topology(const Checked& term) {
  Topology out;
  term.each("matchLabelExpressions", [&](const Checked& requirement, size_t) {
    std::set<std::string_view> values;
    if (requirement.size("values") == 0) requirement.required("values");
    requirement.each_text("values", [&](std::string_view value, size_t i) {
      if (!values.insert(value).second)
        requirement.errors()->duplicate(requirement.path("values", i), json::value(value));
    });
    requirement.match("key", validation::check_qualified_name);
    if (!out.emplace(requirement.text("key"), std::move(values)).second)
      requirement.duplicate("key");
  });
  return out;
}

void check_topologies(const Checked& storage_class) {
  std::set<Topology> seen{{}};  // a term without expressions is reported as a duplicate
  storage_class.each("allowedTopologies", [&](const Checked& term, size_t) {
    if (!seen.insert(check_topology(term)).second) term.duplicate("matchLabelExpressions");
  });
}

class StorageClass final : public KindBehaviour {
 public:
  // An empty policy counts as the default one.
  bool reports(const json::object*, const Cause& cause) const override {
    return cause.field != "reclaimPolicy" ||
           !cause.message.starts_with(phrase::kUnsupportedValue + std::string("\"\""));
  }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked c(object, "", errors);
    check_provisioner(c, "provisioner");
    check_parameters(c);
    if (c.text("reclaimPolicy") == "Recycle")
      c.not_supported("reclaimPolicy", {"Delete", "Retain"});
    check_topologies(c);
  }

  void warn(const json::object*, const json::object& object,
            std::vector<std::string>* warnings) const override {
    const Checked c(object, "", nullptr);
    c.each("allowedTopologies", [&](const Checked& term, size_t) {
      term.each("matchLabelExpressions", [&](const Checked& requirement, size_t) {
        warn_about_node_label(requirement.path("key"), requirement.text("key"), warnings);
      });
    });
  }
};

// VolumeAttributesClass: settings of volumes that can change while they are in use.
class VolumeAttributesClass final : public KindBehaviour {
 public:
  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked c(object, "", errors);
    check_provisioner(c, "driverName");
    check_parameters(c);
    if (object_in(object, "parameters").empty()) c.required("parameters");
    for (const char* key : {"driverName", "parameters"}) {
      if (before != nullptr && !same(*before, object, key)) c.forbidden(key, "field is immutable");
    }
  }
};

}  // namespace

std::optional<Object> default_storage_class(const Lookup& lookup) {
  return default_class(lookup, storage_class_kind(),
                       {"storageclass.kubernetes.io/is-default-class",
                        "storageclass.beta.kubernetes.io/is-default-class"});
}

bool allows_expansion(const Lookup& lookup, std::string_view storage_class) {
  std::optional<Object> found = lookup.get({&storage_class_kind(), "", std::string(storage_class)});
  return found && found->as<storage::v1::StorageClass>()->allow_volume_expansion().value_or(false);
}

void check_provisioner(const Checked& object, std::string_view key) {
  std::string wrong = validation::check_qualified_name(to_lower(object.text(key)));
  if (!object.text(key).empty() && !wrong.empty()) object.invalid(key, wrong);
}

void check_parameters(const Checked& object) {
  const json::object& parameters = object_in(object.value(), "parameters");
  size_t bytes = 0;
  for (const auto& [key, v] : parameters) {
    if (key.empty()) object.errors()->invalid(object.path("parameters"), "", "has an empty name");
    bytes += key.size() + text_of(v).size();
  }
  if (parameters.size() > kMaxParameters) {
    object.errors()->too_long(object.path("parameters"), kMaxParameters);
  } else if (bytes > kMaxParameterBytes) {
    object.errors()->too_long(object.path("parameters"), kMaxParameterBytes);
  }
}

KUBUS_KIND("storage.k8s.io", StorageClass, StorageClass);
KUBUS_KIND("storage.k8s.io", VolumeAttributesClass, VolumeAttributesClass);

}  // namespace kubus::store::kinds
