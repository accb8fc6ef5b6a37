// A store with definitions and their objects.
#pragma once

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {

inline constexpr const char* kDefinitions = "customresourcedefinitions";
inline constexpr const char* kWidgets = "widgets.example.com";

// Widgets in two versions. The rule about `parts` takes quadratic time.
inline json::value widget_definition() {
  json::value definition = parse(R"j({"metadata":{"name":"widgets.example.com"},"spec":{
    "group":"example.com","scope":"Namespaced",
    "names":{"plural":"widgets","kind":"Widget","shortNames":["wd"]},
    "versions":[{"name":"v1","served":true,"storage":true,
      "selectableFields":[{"jsonPath":".spec.color"}],
      "subresources":{"status":{},"scale":{"specReplicasPath":".spec.size",
        "statusReplicasPath":".status.size","labelSelectorPath":".status.selector"}},
      "schema":{"openAPIV3Schema":{"type":"object","properties":{
        "spec":{"type":"object","properties":{
          "size":{"type":"integer","maximum":10},
          "color":{"type":"string","default":"red"},
          "note":{"type":"string","nullable":true},
          "owner":{"type":"string","x-kubernetes-validations":[{"rule":"self == oldSelf"}]},
          "ports":{"type":"array","x-kubernetes-list-type":"map",
            "x-kubernetes-list-map-keys":["name"],"items":{"type":"object","required":["name"],
            "properties":{"name":{"type":"string"},"value":{"type":"string"}}}},
          "parts":{"type":"array","maxItems":500,"items":{"type":"integer"},
            "x-kubernetes-validations":[{"rule":"self.all(a, self.all(b, a + b >= 0))",
                                         "message":"parts are too small"}]}}},
        "status":{"type":"object","properties":{"size":{"type":"integer","minimum":0},
                                                "selector":{"type":"string"}}}}}}}]}})j");
  json::array& versions = definition.at("spec").at("versions").as_array();
  json::object second = versions[0].as_object();
  second["name"] = "v2";
  second["storage"] = false;
  second.erase("subresources");
  versions.push_back(std::move(second));
  return definition;
}

struct CustomWorld : ApiWorld {
  Got define(const json::value& definition = widget_definition()) {
    return create(kDefinitions, "", json::serialize(definition));
  }
  // Replaces a part of the definition of widgets, named by a JSON pointer.
  Got redefine(std::string_view pointer, std::string_view value) {
    wire::RequestT r = request(wire::Verb::Patch, kDefinitions, "", kWidgets);
    std::string patch = fmt::format(R"([{{"op":"add","path":"{}","value":{}}}])", pointer, value);
    r.operations[0]->patch_type = wire::PatchType::Json;
    r.operations[0]->patch.assign(patch.begin(), patch.end());
    return call(std::move(r));
  }
  // Returns "True", or the reason why the condition isn't.
  std::string condition(std::string_view definition, std::string_view type) {
    json::value status = get(kDefinitions, "", definition).at("status");
    for (const json::value& c : array_in(status, "conditions")) {
      if (text_in(c, "type") == type)
        return string_in(c, text_in(c, "status") == "True" ? "status" : "reason");
    }
    return "";
  }
  const schema::KindInfo& custom(std::string_view word) {
    return *host("store").ports().kinds.by_user_word(word);
  }

  // A request about an object in the namespace default. `body` is the object or the merge patch.
  wire::RequestT about(wire::Verb verb, std::string_view name, std::string_view body = "",
                       std::string_view subresource = "", std::string_view word = "widgets") {
    wire::RequestT r = request(verb, "pods", "default", name);
    wire::OperationT& op = *r.operations[0];
    op.group = custom(word).group;
    op.resource = custom(word).resource;
    op.subresource = subresource;
    op.field_manager = "test";
    if (verb == wire::Verb::Create || verb == wire::Verb::Update) {
      op.object =
          codec::from_value(custom(word).body_of(subresource), parse(body), nullptr).value();
    } else if (!body.empty()) {
      op.patch_type = wire::PatchType::Merge;
      op.patch.assign(body.begin(), body.end());
    }
    return r;
  }
  Got widget(std::string_view name, std::string_view spec = "{}") {
    return call(about(wire::Verb::Create, name, fmt::format(R"({{"spec":{}}})", spec)));
  }
  Got change(std::string_view name, std::string_view patch, std::string_view subresource = "") {
    return call(about(wire::Verb::Patch, name, patch, subresource));
  }
  Got read(std::string_view name, std::string_view subresource = "") {
    return call(about(wire::Verb::Get, name, "", subresource));
  }
  // Returns whether no revision is written for a while.
  bool comes_to_rest() {
    world.run_for(std::chrono::seconds(1));
    Revision before = store().state().committed().revision();
    world.run_for(std::chrono::seconds(20));
    return store().state().committed().revision() == before;
  }
};

}  // namespace kubus::store::testing
