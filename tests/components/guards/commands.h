// Guarded commands on a simulated store.
#pragma once

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <string>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {

// Applies `body`, which lacks the metadata; deletes the object if it is empty.
struct GuardedWrite {
  std::string resource, name, body, ns = "shop";
};

// The namespace shop, which ann administers and bob edits.
struct GuardWorld : ApiWorld {
  explicit GuardWorld(uint64_t seed = 1) : ApiWorld(seed) {
    world.run_for(std::chrono::seconds(5));  // until the default roles exist
    EXPECT_TRUE(create("namespaces", "", R"({"metadata":{"name":"shop"}})"));
    put({binding("ann", "admin", "ann"), binding("bob", "edit", "bob")});
  }

  static GuardedWrite binding(const std::string& name, const char* role, const char* user) {
    return {"rolebindings", name,
            fmt::format(R"({{"subjects":[{{"kind":"User","name":"{}"}}],
        "roleRef":{{"kind":"ClusterRole","name":"{}"}}}})",
                        user, role)};
  }
  static GuardedWrite config(const std::string& name, const char* value) {
    return {"configmaps", name, fmt::format(R"({{"data":{{"mode":"{}"}}}})", value)};
  }

  // One atomic request. `user` "": the administrator on the bus.
  Got send(const std::vector<GuardedWrite>& writes, const std::string& user = "",
           const std::string& id = "") {
    wire::RequestT all;
    all.id = id;
    all.atomic = true;
    for (const GuardedWrite& write : writes) all.operations.push_back(operation(write));
    return user.empty() ? call(std::move(all)) : as(user, std::move(all));
  }
  void put(const std::vector<GuardedWrite>& writes, const std::string& user = "") {
    Got got = send(writes, user);
    ASSERT_TRUE(got) << got.message();
  }
  // Adds the Guard shop/g.
  static std::vector<GuardedWrite> guarded(std::vector<GuardedWrite> writes,
                                           const char* spec = R"({"watchSeconds":60})") {
    writes.push_back({"guards", "g", fmt::format(R"({{"spec":{}}})", spec)});
    return writes;
  }

  Got guard() { return get("guards", "shop", "g"); }
  Got patch_guard(const std::string& user, const std::string& patch, const char* part = "") {
    wire::RequestT r = request(wire::Verb::Patch, "guards", "shop", "g");
    r.operations[0]->patch_type = wire::PatchType::Merge;
    r.operations[0]->patch.assign(patch.begin(), patch.end());
    r.operations[0]->subresource = part;
    return user.empty() ? call(std::move(r)) : as(user, std::move(r));
  }
  Got confirm(const std::string& user) {
    return patch_guard(user, R"({"metadata":{"annotations":{"kubus.io/confirmed":"true"}}})");
  }

 private:
  static std::unique_ptr<wire::OperationT> operation(const GuardedWrite& write) {
    const schema::KindInfo& of = kind(write.resource);
    wire::RequestT one = request(write.body.empty() ? wire::Verb::Delete : wire::Verb::Apply,
                                 write.resource, of.namespaced ? write.ns : "", write.name);
    if (write.body.empty()) return std::move(one.operations[0]);
    boost::json::object object = parse(write.body).as_object();
    object["apiVersion"] = of.api_version();
    object["kind"] = of.kind;
    make_object(object, "metadata")["name"] = write.name;
    std::string text = boost::json::serialize(object);
    one.operations[0]->patch.assign(text.begin(), text.end());
    one.operations[0]->field_manager = "kubus";
    one.operations[0]->force = true;
    return std::move(one.operations[0]);
  }
};

}  // namespace kubus::store::testing
