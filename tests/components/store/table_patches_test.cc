// Components' merge patches as tables: their results, and when they are used.
#include "schemas/bus/table_patches.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/random_value.h"
#include "services/store/executor/executor.h"
#include "services/store/state/formats.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

// A store with an object "a" of each of these resources, and a count of its requests with tables.
constexpr auto kPatched =
    std::to_array<std::string_view>({"pods", "pods", "deployments", "replicasets", "statefulsets",
                                     "daemonsets", "services", "configmaps", "nodes"});

struct PatchedStore {
  explicit PatchedStore(uint64_t seed = 1) : w(seed) {
    tap = w.host("tap").ports().bus.subscribe(w.subjects.all_api(), [this](const bus::Message& m) {
      const auto* request = flatbuffers::GetRoot<wire::Request>(m.payload.data());
      if (wire::has_table_patch(*request->operations()->Get(0))) ++tables;
    });
    constexpr std::string_view kSpec =
        R"({"nodeName":"a","nodeSelector":{"disk":"ssd"},"containers":[{
        "name":"c","image":"i","envFrom":[{"configMapRef":{"name":"a"}}],"readinessProbe":{"tcpSocket":{"port":80}},
        "resources":{"limits":{"cpu":"1"}}}]})";
    EXPECT_TRUE(w.create_node("a"));
    add("resourcequotas", R"("spec":{"hard":{"cpu":"9"}})");
    add("configmaps", R"("data":{"a":"b"})");
    add("services", R"("spec":{"ports":[{"port":80}]})");
    add("pods", fmt::format(R"("spec":{})", kSpec));
    for (const char* resource : {"deployments", "replicasets", "statefulsets", "daemonsets"}) {
      add(resource, fmt::format(R"("spec":{{"selector":{{"matchLabels":{{"a":"b"}}}},
          "template":{{"metadata":{{"labels":{{"a":"b"}}}},"spec":{}}}}})",
                                kSpec));
    }
  }

  static std::string_view ns_of(std::string_view resource) {
    return kind(resource).namespaced ? "default" : "";
  }

  void add(std::string_view resource, std::string_view fields) {
    const Got got =
        w.create(resource, ns_of(resource),
                 fmt::format(R"({{"metadata":{{"name":"a","labels":{{"a":"b"}}}},{}}})", fields));
    EXPECT_TRUE(got) << got.message();
  }

  // The policy reads a part of the spec that a status can leave encoded.
  void add_policy() {
    add("validatingadmissionpolicies",
        R"--("spec":{"matchConstraints":{"resourceRules":[{"apiGroups":[""],
        "apiVersions":["v1"],"resources":["pods/status"],"operations":["*"]}]},"validations":[{"expression":
        "object.spec.containers.size() == oldObject.spec.containers.size() && !has(object.status.reason)"}]})--");
    add("validatingadmissionpolicybindings",
        R"("spec":{"policyName":"a","validationActions":["Deny"]})");
  }

  std::vector<Buffer> events_after(uint64_t revision) {
    const Got got = w.call(kit::events_after_request({}, Revision(revision)));
    std::vector<Buffer> out;
    out.reserve(got.outcome.events.size());
    for (const auto& event : got.outcome.events) out.push_back(event->bytes);
    return out;
  }

  // Returns whether the write was a table.
  bool set_message(const std::string& actor) {
    const int before = tables;
    const std::string message = std::to_string(++messages);
    const Got got = w.patch("pods", "default", "a", R"({"status":{"message":")" + message + "\"}}",
                            "status", actor);
    EXPECT_EQ(got.text("status.message"), message) << got.message();
    return tables > before;
  }

  StoreWorld w;
  std::unique_ptr<bus::Subscription> tap;
  int tables = 0, messages = 0;
};

// Keeps few members, so that many patches are valid, and turns some into nulls and zeros.
json::object thinned(const json::object& all, codec::RandomValue& random) {
  json::object out;
  for (const auto& member : all) {
    if (random.below(all.size()) > 1) continue;
    json::value& value = out[member.key()];
    if (random.below(5) == 0) continue;
    value = member.value();
    if (value.is_object()) value = thinned(value.get_object(), random);
    if (value.is_number()) value = random.below(3);
    if (value.is_bool()) value = random.below(2) == 0;
    if (value.is_string() && random.below(5) == 0) value = "";
  }
  return out;
}

json::object random_merge_patch(const schema::KindInfo& patched, bool of_status,
                                codec::RandomValue& random) {
  json::object out;
  const schema::FieldInfo* part = patched.type->find(of_status ? "status" : "spec");
  if (part == nullptr || random.below(5) == 0) {
    out = thinned(random.table(*patched.type), random);
  } else {
    out[part->name] = thinned(random.table(*part->type), random);
  }
  if (random.below(3) == 0) {
    const json::object notes{{"a", "c"}, {"example.com/b", "d"}};
    make_object(out, "metadata")[random.below(2) == 0 ? "labels" : "annotations"] =
        thinned(notes, random);
  }
  return out;
}

TEST(TablePatches, GiveTheResultsOfJson) {
  constexpr int kWrites = 500;
  constexpr std::array kActors = {"controllers", "controllers", "controllers",
                                  "controllers", "kubelet:a",   "kubelet:b"};
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    PatchedStore table(seed), text(seed);
    if (seed % 2 == 0) {
      table.add_policy();
      text.add_policy();
    }
    codec::RandomValue random(seed);
    uint64_t revision = 0;
    int changes = 0;
    for (int i = 0; i < kWrites; ++i) {
      const std::string_view resource = kPatched.at(random.below(kPatched.size()));
      const bool of_status = kind(resource).has_status && random.below(3) != 0;
      const std::string actor = kActors.at(random.below(kActors.size()));
      json::object merge = random_merge_patch(kind(resource), of_status, random);
      auto send = [&](PatchedStore& to) {
        return to.w.patch(resource, PatchedStore::ns_of(resource), "a", json::serialize(merge),
                          of_status ? "status" : "", actor);
      };
      SCOPED_TRACE(fmt::format("seed {}: {} {} {} {}", seed, actor, resource, of_status,
                               json::serialize(merge)));
      const Got got = send(table);
      merge["kind"] = kind(resource).kind;  // has no effect, and no table can say it
      const Got wanted = send(text);
      ASSERT_EQ(got.message(), wanted.message());
      ASSERT_EQ(got.code(), wanted.code());
      ASSERT_EQ(got.outcome.warnings, wanted.outcome.warnings);
      ASSERT_EQ(got.object, wanted.object);
      ASSERT_TRUE(table.events_after(revision) == text.events_after(revision));
      if (got.revision() > revision) ++changes;
      revision = std::max(revision, got.revision());
    }
    EXPECT_TRUE(table.w.get("configmaps", "default", "a", "kubelet:a")) << "by the Pod's reference";
    EXPECT_EQ(text.tables, 0);
    EXPECT_GT(table.tables, kWrites / 2);
    EXPECT_GT(changes, kWrites / 5);
  }
}

TEST(TablePatches, KeepTheSpecOfAnObjectThatTheyRemove) {
  PatchedStore s;
  s.set_message("controllers");
  ASSERT_TRUE(s.w.patch("deployments", "default", "a", R"({"metadata":{"finalizers":["a.b/c"]}})"));
  const Got terminating = s.w.remove("deployments", "default", "a");
  const int before = s.tables;
  const Got removed = s.w.patch("deployments", "default", "a",
                                R"({"metadata":{"finalizers":null}})", "status", "controllers");
  ASSERT_TRUE(removed.outcome.gone && s.tables > before) << removed.message();
  EXPECT_EQ(removed.at("spec"), terminating.at("spec"));
}

// Returns a patch of Deployment "a" as another encoder than ours could write it.
wire::RequestT foreign_table(std::string_view values, std::vector<std::string> paths) {
  wire::RequestT request = StoreWorld::request(wire::Verb::Patch, "deployments", "default", "a");
  request.version = wire::kTablesVersion;
  wire::OperationT& op = *request.operations[0];
  op.patch_type = wire::PatchType::Merge;
  op.object = StoreWorld::encode("deployments", parse(values));
  op.paths = std::move(paths);
  op.return_object = true;
  return request;
}

TEST(TablePatches, OfOtherProgramsNeedNotBeCanonical) {
  PatchedStore s;
  const Got before = s.w.get("deployments", "default", "a");
  json::value values = before.object;
  values.at_pointer("/spec/template/spec/containers/0/resources/limits/cpu") = "1001m";
  wire::RequestT request =
      foreign_table(json::serialize(values), {"spec.template.spec.containers"});
  Buffer& bytes = request.operations[0]->object;
  const size_t quantity = as_text(bytes).find("1001m");
  ASSERT_NE(quantity, std::string_view::npos);
  bytes[quantity + 3] = '0';
  EXPECT_EQ(s.w.call(std::move(request)).object, before.object) << "1000m is the stored 1";
}

TEST(TablePatches, NameWhatTheyLack) {
  PatchedStore s;
  wire::RequestT request = foreign_table("{}", {"metadata.labels"});
  request.operations[0]->object.clear();
  EXPECT_TRUE(s.w.call(std::move(request)).message().starts_with("a patch with paths needs"));
  EXPECT_TRUE(s.w.call(foreign_table("{}", {})).message().starts_with("a patch with an object"));
}

TEST(TablePatches, AreNotDroppedBesideJson) {
  PatchedStore s;
  wire::RequestT request = foreign_table(R"({"spec":{"replicas":7}})", {"spec.replicas"});
  request.operations[0]->patch = {'{', '}'};
  EXPECT_TRUE(s.w.call(std::move(request)).message().starts_with("send either a patch"));
}

// A later release can have more fields, and meets this store after a rollback.
TEST(TablePatches, TreatUnknownFieldsAsJsonDoes) {
  PatchedStore s;
  auto send = [&](wire::FieldValidation validation) {
    wire::RequestT request =
        foreign_table(R"({"spec":{"replicas":2}})", {"spec.new.a", "spec.new.b", "spec.replicas"});
    request.operations[0]->field_validation = validation;
    return s.w.call(std::move(request), "controllers");
  };
  EXPECT_TRUE(send(wire::FieldValidation::Strict).message().ends_with("field \"spec.new\""));
  const Got got = send(wire::FieldValidation::Warn);
  EXPECT_EQ(got.at("spec.replicas"), 2) << got.message();
  EXPECT_EQ(got.outcome.warnings, std::vector<std::string>{"unknown field \"spec.new\""});
}

TEST(TablePatches, AreOnlyForComponentsAndWaitForAllMembers) {
  PatchedStore s;
  bool has_old_member = true;
  s.w.store().executor().set_members_outdated([&](uint32_t format) {
    return std::vector<std::string>(has_old_member && format >= kSnapshotsFormat ? 1 : 0, "old");
  });
  for (const bool old : {true, false, true, false}) {
    has_old_member = old;
    for (int i = 0; i < 2; ++i) s.set_message("kubelet:a");  // the store notes it, and then says so
    EXPECT_EQ(s.set_message("kubelet:a"), !old);
  }
  EXPECT_FALSE(s.set_message("admin"));
}

TEST(TablePatches, AreRepeatedAsJsonToAStoreThatRefusesThem) {
  PatchedStore s;
  s.set_message("kubelet:a");
  s.w.crash();
  bus::Bus& bus = s.w.host("0.3.0").ports().bus;
  std::string received;
  auto old = bus.subscribe(s.w.subjects.all_api(), [&](const bus::Message& m) {
    wire::RequestT request;
    flatbuffers::GetRoot<wire::Request>(m.payload.data())->UnPackTo(&request);
    std::vector<ReplyData> replies{{request.id, std::nullopt, {OutcomeData()}}};
    if (request.version == 1) {
      received = as_text(request.operations[0]->patch);
    } else {  // twice, as if the request had been repeated
      replies.assign(2,
                     {request.id, Error(Code::kBadRequest, "requests must have version 1, not 2")});
    }
    bus.publish(bus::Subject::received(m.reply), encode_replies(replies));
  });
  constexpr std::string_view kMerge = R"({"status":{"message":null,"phase":"Running"}})";
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(s.w.patch("pods", "default", "a", kMerge, "status", "kubelet:a"));
    EXPECT_EQ(std::exchange(received, ""), kMerge);
    EXPECT_EQ(s.tables, 1);
  }
}

}  // namespace
}  // namespace kubus::store::testing
