#include "services/cloud/nodes/plan.h"

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/cloud/provider/nodes_json.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;

constexpr std::string_view kUninitialized = "node.cloudprovider.kubernetes.io/uninitialized";
constexpr std::string_view kShutdown = "node.cloudprovider.kubernetes.io/shutdown";

struct Label {
  const char *field, *label;
};
constexpr Label kLabels[] = {{"zone", "topology.kubernetes.io/zone"},
                             {"region", "topology.kubernetes.io/region"},
                             {"instanceType", "node.kubernetes.io/instance-type"}};

json::object part_of(const Object& node, const char* part) {
  json::value v = codec::part_to_value(node.kind(), node.bytes(), part);
  return v.is_object() ? std::move(v.get_object()) : json::object();
}

bool is_taint(const json::value& taint, std::string_view key) {
  return text_in(taint, "key") == key;
}

// The kubelet reports these.
bool is_kubelets(const json::value& address) {
  const json::value* type =
      address.is_object() ? address.get_object().if_contains("type") : nullptr;
  return type && (*type == "InternalIP" || *type == "Hostname");
}

class Writer {
 public:
  Writer(const Object& node, const json::object& answer) : node_(node), answer_(answer) {}

  Result<NodePlan> run() {
    bool exists = flag("exists", true), shut_down = flag("shutdown", false);
    std::string id = text("providerID");
    for (const Label& l : kLabels) add_label(l);
    if (!wrong_.empty())
      return Error(Code::kInternal, "the cloud provider's answer has a malformed " + wrong_);
    if (!exists && is_initialized(node_)) return NodePlan{.remove = !is_ready(node_)};
    if (!exists) return Error(Code::kNotFound, "the cloud provider has no machine for this node");
    json::object spec = part_of(node_, "spec"), change;
    if (!id.empty() && !spec.contains("providerID")) change["providerID"] = id;
    json::array taints = array_in(spec, "taints"), wanted = taints;
    auto remove = [&](std::string_view key) {
      wanted.erase(std::remove_if(wanted.begin(), wanted.end(),
                                  [&](const json::value& t) { return is_taint(t, key); }),
                   wanted.end());
    };
    remove(kUninitialized);
    bool marked = std::any_of(taints.begin(), taints.end(),
                              [](const json::value& t) { return is_taint(t, kShutdown); });
    if (!shut_down) remove(kShutdown);
    if (shut_down && !marked)
      wanted.push_back(json::object{{"key", kShutdown}, {"effect", "NoSchedule"}});
    if (wanted != taints) change["taints"] = std::move(wanted);
    json::object patch;
    if (!change.empty()) patch["spec"] = std::move(change);
    if (!labels_.empty()) patch["metadata"] = json::object{{"labels", std::move(labels_)}};
    return NodePlan{.patch = patch.empty() ? "" : json::serialize(patch),
                    .status_patch = addresses()};
  }

 private:
  bool flag(const char* field, bool otherwise) {
    const json::value* v = answer_.if_contains(field);
    if (v && !v->is_bool()) wrong_ = field;
    return v && v->is_bool() ? v->get_bool() : otherwise;
  }
  std::string text(const char* field) {
    const json::value* v = answer_.if_contains(field);
    if (v && !v->is_string()) wrong_ = field;
    return v && v->is_string() ? std::string(v->get_string()) : "";
  }
  void add_label(const Label& l) {
    std::string value = text(l.field);
    if (!value.empty() && node_.label(l.label) != value) labels_[l.label] = value;
  }
  std::string addresses() const {
    json::array now = array_in(part_of(node_, "status"), "addresses"), wanted;
    for (const json::value& a : now) {
      if (is_kubelets(a)) wanted.push_back(a);
    }
    for (const json::value& a : array_in(answer_, "addresses")) {
      if (!is_kubelets(a)) wanted.push_back(a);
    }
    if (wanted == now || !answer_.contains("addresses")) return "";
    return json::serialize(json::object{{"status", {{"addresses", std::move(wanted)}}}});
  }

  const Object& node_;
  const json::object& answer_;
  std::string wrong_;
  json::object labels_;
};

}  // namespace

bool is_initialized(const Object& node) {
  json::object spec = part_of(node, "spec");
  json::array taints = array_in(spec, "taints");
  return std::none_of(taints.begin(), taints.end(),
                      [](const json::value& t) { return is_taint(t, kUninitialized); }) &&
         spec.contains("providerID");
}

Result<NodePlan> plan_node(const Object& node, const json::object& answer) {
  return Writer(node, answer).run();
}

}  // namespace kubus::cloud
