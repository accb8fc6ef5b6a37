#include "services/history/undo/undo.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <fstream>
#include <map>
#include <random>
#include <sstream>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/testing/source_path.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/images/pushed.h"
#include "services/history/undo/exports.h"
#include "services/history/undo/revert.h"
#include "services/history/undo/step.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::inquiry {
namespace {

namespace json = boost::json;
using store::testing::ApiWorld;
using store::testing::Got;
using store::testing::kind;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kNs = "golden";

// The store as the administrator or as a user of the API sees it.
class Reader : public Source {
 public:
  explicit Reader(ApiWorld& world, std::string user = "") : w_(world), user_(std::move(user)) {}

  Result<kit::Answer> call(wire::RequestT request) override {
    if (request.atomic && !request.dry_run && writes_left-- == 0)
      return Error(Code::kUnavailable, "the connection broke");
    if (!user_.empty()) request.on_behalf_of = store::testing::identity(user_);
    std::optional<Result<kit::Answer>> out;
    w_.client(user_.empty() ? "admin" : "gateway")
        .call(std::move(request), [&](Result<kit::Answer> a) { out.emplace(std::move(a)); });
    if (!w_.world.run_until([&] { return out.has_value(); }) || !out)
      return Error(Code::kTimeout, "no reply");
    for (size_t i = 0; *out && i < (*out)->reply().outcomes()->size(); ++i) {
      if (Status s = kit::status_of((*out)->outcome(i)); !s) return s.error();
    }
    return *std::move(out);
  }
  const schema::Registry& kinds() const override { return schema::builtin_registry(); }
  int64_t now_ns() override { return w_.host("reader").ports().clock.wall_ns(); }

  int writes_left = -1;  // of an undo, before one fails

 private:
  ApiWorld& w_;
  std::string user_;
};

// Does what `kubus undo` and then `kubus undo --yes` do. Returns "", or what they complain about.
std::string undo(Source& source, uint64_t revision,
                 undo::UndoScope scope = undo::UndoScope::kCommand) {
  std::string problems[2];
  for (bool dry_run : {true, false}) {
    auto plan = undo::plan_undo(source, revision, scope);
    if (!plan) return plan.error().message;
    Status s = dry_run ? undo::dry_run_undo(source, &*plan) : undo::execute_undo(source, &*plan);
    if (s) s = undo::check_complete(*plan, "lost");
    if (!s) problems[dry_run ? 0 : 1] = s.error().message;
  }
  EXPECT_EQ(problems[0], problems[1]) << "the dry run must predict the result";
  return problems[1];
}

class UndoWithStore : public ::testing::Test {
 protected:
  UndoWithStore() { EXPECT_TRUE(w.create("namespaces", "", R"({"metadata":{"name":"golden"}})")); }

  static uint64_t revision_of(const Got& got) {
    EXPECT_TRUE(got) << got.message();
    return got.revision();
  }
  Got send(wire::RequestT request, const std::string& group, const std::string& user = "") {
    if (!group.empty()) request.id = kit::id_in_group(group);
    return user.empty() ? w.call(std::move(request)) : w.as(user, std::move(request));
  }
  Got apply(const char* resource, const json::value& manifest, const std::string& group = "",
            const std::string& user = "", bool force = false) {
    wire::RequestT r =
        ApiWorld::request(wire::Verb::Apply, resource, kNs, undo::metadata_text(manifest, "name"));
    json::object object = manifest.as_object();
    object["apiVersion"] = kind(resource).api_version();
    object["kind"] = kind(resource).kind;
    std::string text = json::serialize(object);
    r.operations[0]->patch.assign(text.begin(), text.end());
    r.operations[0]->field_manager = "kubus";
    r.operations[0]->force = force;
    return send(std::move(r), group, user);
  }
  static json::value config(const std::string& name, const std::string& value) {
    return json::object{{"metadata", {{"name", name}}}, {"data", {{"a", value}}}};
  }
  static json::value owned(json::value object, const char* owner_kind, const Got& owner) {
    object.at("metadata").as_object()["ownerReferences"] =
        json::array{json::object{{"apiVersion", "v1"},
                                 {"kind", owner_kind},
                                 {"name", owner.text("metadata.name")},
                                 {"uid", owner.text("metadata.uid")},
                                 {"controller", true}}};
    return object;
  }
  std::string value(const std::string& name) {
    Got got = w.get("configmaps", kNs, name);
    return got ? got.text("data.a") : "(none)";
  }
  // Does the controllers' part of a deletion.
  void finish_deletion(const std::string& resource, const std::string& ns,
                       const std::string& name) {
    Got now = w.get(resource, ns, name);
    if (now && resource == "namespaces") {
      now.object.as_object()["spec"] = json::object();
      EXPECT_TRUE(w.update(resource, now.object, "finalize", "controllers"));
    } else if (now) {
      EXPECT_TRUE(
          w.patch(resource, ns, name, R"({"metadata":{"finalizers":null}})", "", "controllers"));
    }
    EXPECT_EQ(w.get(resource, ns, name).code(), Code::kNotFound);
  }
  uint64_t delete_namespace() {
    uint64_t revision = revision_of(w.remove("namespaces", "", kNs));
    for (const char* resource : {"configmaps", "secrets", "serviceaccounts", "pods"})
      EXPECT_TRUE(w.call(ApiWorld::request(wire::Verb::DeleteCollection, resource, kNs, ""),
                         "controllers"));
    finish_deletion("namespaces", "", kNs);
    return revision;
  }
  void make_editor(const std::string& user) {
    EXPECT_TRUE(w.create("rolebindings", kNs,
                         R"({"metadata":{"name":"edit"},
      "roleRef":{"kind":"ClusterRole","name":"edit"},"subjects":[{"kind":"User","name":")" +
                             user + "\"}]}"));
  }

  ApiWorld w;
  Reader admin{w};
};

// ---- every kind ----

const std::map<std::string, const char*> kExcluded = {
    {"problems", "a controller derives them"},
    {"clusterproblems", "a controller derives them"},
    {"addresssets", "a controller derives them"},
    {"loadbalanceraddresses", "a controller assigns them"},
    {"guards", "they belong to their command"},
    {"releases", "they belong to their command"},
    {"stagedmanifests", "they belong to their Release"},
    {"revocations", "they are permanent"},
    {"pushedimages", "no undo reverts a push"},
    {"volumemoves", "no undo reverts or repeats a move"},
    {"volumereverts", "only --with-data reverts files"},
    {"volumestandbys", "a controller derives them"},
    {"localsnapshots", "they need a claim in a pool"},
    {"guestnodes", "an undo doesn't admit a removed machine again"},
    {"podcertificaterequests", "kubelets write them"},
    {"logins", "gateways write them"},
    {"clustersettings", "machines create it; tests/e2e/machines/shared_settings.sh has its undo"},
    {"lastoutputs", "kubelets write them"},
    {"customkinds", "the store derives them"},
    {"customresourcedefinitions", "tests/components/controllers/custom_objects_test.cc has them"},
    {"nodecredentials", "an undo doesn't admit a removed machine again"},
};

std::string file_text(const std::string& path) {
  std::ostringstream out;
  out << std::ifstream(source_path("tests") + path).rdbuf();
  return out.str();
}

// Returns null if there is none.
json::value sample_of(const schema::KindInfo& of) {
  std::istringstream lines(file_text("/components/undo/objects.jsonl") +
                           file_text("/kubernetes/oracle/data/objects.jsonl"));
  for (std::string line; std::getline(lines, line);) {
    json::value v = json::parse(line);
    if (v.as_object().contains("object")) v = json::value(v.at("object"));
    const auto* its =
        schema::builtin_registry().by_api_version(text_in(v, "apiVersion"), text_in(v, "kind"));
    if (its == nullptr || its->type != of.type) continue;
    if (text_in(value_in(v, "spec"), "request") == "<csr>")
      v.at("spec").at("request") =
          codec::base64(as_bytes(file_text("/kubernetes/oracle/data/request.pem")));
    return v;
  }
  return {};
}

void collect_parts(json::value* v, std::vector<json::value*>* out) {
  out->push_back(v);
  if (json::array* list = v->if_array()) {
    for (json::value& item : *list) collect_parts(&item, out);
  } else if (json::object* object = v->if_object()) {
    for (auto& member : *object) collect_parts(&member.value(), out);
  }
}

// Changes, adds, moves or removes one part of the object. The result is often invalid.
void mutate(json::value* object, std::mt19937* random) {
  std::vector<json::value*> parts;
  collect_parts(object, &parts);
  auto below = [&](size_t n) { return (*random)() % n; };
  json::value& v = *parts[below(parts.size())];
  if (v.is_bool()) {
    v = !v.get_bool();
  } else if (v.is_int64()) {
    v = v.get_int64() + 1;
  } else if (v.is_string() && !v.get_string().empty()) {
    v.get_string().back() = "ab12"[below(4)];
  } else if (json::array* list = v.if_array(); list != nullptr && !list->empty()) {
    size_t at = below(list->size()), how = below(3);
    json::value item = (*list)[at];
    if (how > 0) list->erase(list->begin() + at);
    if (how == 0 && !text_in(item, "name").empty()) item.at("name").as_string() += "x";
    if (how < 2) list->insert(list->begin(), std::move(item));
  } else if (json::object* map = v.if_object(); map != nullptr && !map->empty()) {
    auto* at = map->begin() + below(map->size());
    json::value copy = at->value();
    if (below(2) == 0) {
      map->erase(at);
    } else {
      (*map)[fmt::format("k{}", below(100))] = std::move(copy);
    }
  }
}

// Returns what an undo must restore: the fields and their managers.
json::value state_of(const json::value& object) {
  if (object.is_null()) return {};
  json::object managers;
  for (const json::value& m : array_in(object.at("metadata"), "managedFields"))
    managers[text_in(m, "manager")] = m.at("fieldsV1");
  return json::object{{"fields", user_part_of(object)}, {"managers", std::move(managers)}};
}

// A DaemonSet's count of templates only grows: once for an edit, and once for its undo.
void count_undone_template(const json::value& edited, json::value* expected) {
  if (edited.at_pointer("/spec/template") == expected->at_pointer("/spec/template")) return;
  json::value& count =
      expected->at_pointer("/metadata/annotations/deprecated.daemonset.template.generation");
  count = std::to_string(std::stoi(json::value_to<std::string>(count)) + 2);
}

class EveryKind : public UndoWithStore,
                  public ::testing::WithParamInterface<const schema::KindInfo*> {
 protected:
  json::value current() { return w.get(resource, ns, name).object; }
  Got replace(json::value fields) {
    json::value now = current();
    json::object& meta = make_object(fields.as_object(), "metadata");
    meta["resourceVersion"] = now.at("metadata").at("resourceVersion");
    meta["name"] = name;
    auto bytes = codec::from_value(*GetParam(), fields, nullptr);
    if (!bytes) return {bytes.error(), {}, {}, {}};
    wire::RequestT r = ApiWorld::request(wire::Verb::Update, resource, ns, name);
    r.operations[0]->object = *std::move(bytes);
    r.operations[0]->field_manager = "editor";
    return w.call(std::move(r));
  }

  // Returns whether an edit was made and undone.
  bool edit_and_undo(std::mt19937* random) {
    json::value before = current(), edited = user_part_of(before);
    for (size_t n = 1 + (*random)() % 2; n > 0; --n) mutate(&edited, random);
    Got changed = replace(edited);
    if (!changed || user_part_of(changed.object) == user_part_of(before)) return false;
    SCOPED_TRACE(describe(compare(fields_of(*GetParam()->type, before),
                                  fields_of(*GetParam()->type, changed.object))));
    // Every other time, the change isn't the object's newest version.
    bool later = (*random)() % 2 == 0;
    if (later) {
      EXPECT_TRUE(w.patch(resource, ns, name, R"({"metadata":{"annotations":{"later":"1"}}})"));
    }
    std::string problem = undo(admin, changed.revision());
    if (later) {
      EXPECT_EQ(w.get(resource, ns, name).text("metadata.annotations.later"), "1");
      EXPECT_TRUE(w.patch(resource, ns, name, R"({"metadata":{"annotations":{"later":null}}})"));
    }
    if (problem.empty()) {
      if (resource == "daemonsets") count_undone_template(changed.object, &before);
      EXPECT_EQ(user_part_of(current()), user_part_of(before));
      if (!later) {
        EXPECT_EQ(state_of(current()), state_of(before));
      }
      return true;
    }
    Got back = replace(user_part_of(before));
    EXPECT_FALSE(back && user_part_of(back.object) == user_part_of(before)) << problem;
    return false;
  }

  std::string resource = GetParam()->resource, ns = GetParam()->namespaced ? kNs : "", name;
};

TEST_P(EveryKind, ReturnsToTheStateBeforeEachChange) {
  constexpr int kEdits = 20, kAttempts = 400;
  json::value sample = sample_of(*GetParam());
  ASSERT_FALSE(sample.is_null()) << "add an object to objects.jsonl, or a reason to kExcluded";
  name = undo::metadata_text(sample, "name");
  sample.at("metadata").as_object()["labels"] = {{"a", "b"}, {"c", "d"}};
  undo::erase_members(&sample, {"spec"}, {"volumeName"});  // there is no such volume
  uint64_t creation = revision_of(w.create(resource, ns, json::serialize(sample)));
  ASSERT_FALSE(HasFailure());

  json::value before = current();
  uint64_t deletion = revision_of(w.remove(resource, ns, name));
  finish_deletion(resource, ns, name);
  EXPECT_EQ(undo(admin, deletion), "");
  ASSERT_FALSE(current().is_null());
  // The selector of a Job has its uid.
  auto comparable = [&](const json::value& v) {
    return resource == "jobs" ? undo::recreated(v, *GetParam()) : state_of(v);
  };
  EXPECT_EQ(comparable(current()), comparable(before));

  std::mt19937 random(GetParam()->number);
  int undone = 0;
  for (int i = 0; i < kAttempts && undone < kEdits && !HasFailure(); ++i)
    undone += edit_and_undo(&random) ? 1 : 0;
  EXPECT_GE(undone, 5);

  EXPECT_EQ(undo(admin, creation), "");
  json::value left = current();
  EXPECT_TRUE(left.is_null() || !undo::metadata_text(left, "deletionTimestamp").empty());
}

std::vector<const schema::KindInfo*> tested_kinds() {
  std::vector<const schema::KindInfo*> out = schema::builtin_registry().kinds();
  std::erase_if(out, [](const schema::KindInfo* k) {
    return !k->served() || !k->stored || kExcluded.contains(k->resource);
  });
  return out;
}

INSTANTIATE_TEST_SUITE_P(Undo, EveryKind, ::testing::ValuesIn(tested_kinds()),
                         [](const auto& test) { return test.param->resource; });

// ---- commands ----

TEST_F(UndoWithStore, RevertsAllRequestsOfACommandAndNoOthers) {
  ASSERT_TRUE(apply("configmaps", config("a", "1")));
  ASSERT_TRUE(apply("configmaps", config("a", "2"), "one"));
  for (int i = 0; i < 100; ++i)
    ASSERT_TRUE(apply("configmaps", config("other", std::to_string(i)), "two"));
  w.world.run_for(std::chrono::seconds(3));
  uint64_t middle = revision_of(apply("configmaps", config("b", "2"), "one"));
  make_editor("eve");
  ASSERT_TRUE(apply("configmaps", config("eves", "2"), "one", "eve"));
  uint64_t last = revision_of(apply("configmaps", config("c", "2"), "one"));
  ASSERT_TRUE(apply("configmaps", config("d", "2"), "one"));
  w.world.run_for(std::chrono::seconds(30));
  EXPECT_EQ(undo(admin, last, undo::UndoScope::kRequest), "");
  EXPECT_EQ(value("b") + value("c") + value("d"), "2(none)2");
  EXPECT_EQ(undo(admin, middle), "");
  EXPECT_EQ(value("a") + value("b") + value("d"), "1(none)(none)");
  EXPECT_EQ(value("other") + value("eves"), "992");
}

TEST_F(UndoWithStore, TheNextApplyHasNoConflictWithAnUndo) {
  ASSERT_TRUE(apply("configmaps", config("a", "1")));
  EXPECT_EQ(undo(admin, revision_of(w.patch("configmaps", kNs, "a", R"({"data":{"a":"2"}})"))), "");
  revision_of(apply("configmaps", config("a", "3")));
  EXPECT_EQ(undo(admin, revision_of(w.remove("configmaps", kNs, "a"))), "");
  revision_of(apply("configmaps", config("a", "4")));
}

TEST_F(UndoWithStore, RestoresASecretWithoutShowingIt) {
  auto secret = [](const char* word) {
    return json::object{{"metadata", {{"name", "s"}, {"annotations", {{"copy", word}}}}},
                        {"stringData", {{"word", word}}}};
  };
  ASSERT_TRUE(apply("secrets", secret("hunter2")));
  uint64_t revision = revision_of(apply("secrets", secret("letmein")));
  auto plan = undo::plan_undo(admin, revision);
  ASSERT_TRUE(plan);
  std::string shown =
      undo::undo_text(*plan, {.all = true}) + json::serialize(undo::undo_json(*plan));
  EXPECT_THAT(shown, HasSubstr("~ data.word"));
  for (const char* text : {"hunter2", "letmein", "aHVudGVyMg", "bGV0bWVpbg"})
    EXPECT_THAT(shown, Not(HasSubstr(text)));
  EXPECT_EQ(undo(admin, revision), "");
  EXPECT_EQ(w.get("secrets", kNs, "s").text("data.word"), "aHVudGVyMg==");
}

TEST_F(UndoWithStore, FindsTheLastChangeByAPerson) {
  make_editor("ann");
  uint64_t anns = revision_of(apply("configmaps", config("a", "1"), "", "ann"));
  for (int i = 0; i < 150; ++i)
    ASSERT_TRUE(w.patch("configmaps", kNs, "a", fmt::format(R"({{"data":{{"n":"{}"}}}})", i), "",
                        "controllers"));
  uint64_t elsewhere =
      revision_of(w.create("configmaps", "default", json::serialize(config("b", "1"))));
  EXPECT_EQ(undo::last_change_by_person(admin, {&kind("configmaps"), kNs, "a"}).value(), anns);
  EXPECT_EQ(undo::last_change_by_person_in(admin, kNs).value(), anns);
  EXPECT_EQ(undo::last_change_by_person_in(admin, "").value(), elsewhere);
  EXPECT_FALSE(undo::last_change_by_person_in(admin, "kube-public"));
}

// ---- what doesn't return ----

TEST_F(UndoWithStore, NamesWhatTheStoreRefusesAndRestoresTheRest) {
  ASSERT_TRUE(apply("configmaps", config("a", "1")));
  ASSERT_TRUE(apply("configmaps", config("frozen", "1")));
  uint64_t revision = revision_of(apply("configmaps", config("a", "2"), "g"));
  json::value frozen = config("frozen", "2");
  frozen.as_object()["immutable"] = true;
  ASSERT_TRUE(apply("configmaps", frozen, "g"));
  EXPECT_THAT(undo(admin, revision), HasSubstr("configmap/frozen -n golden: "));
  EXPECT_EQ(value("a") + value("frozen"), "12");
}

TEST_F(UndoWithStore, ANamespaceStaysForWhatCameIntoItLater) {
  uint64_t revision = undo::revision_in(w.get("namespaces", "", kNs).object).value();
  ASSERT_TRUE(apply("configmaps", config("later", "1")));
  EXPECT_THAT(undo(admin, revision), HasSubstr("it stays, because configmap/later came"));
  EXPECT_EQ(w.get("namespaces", "", kNs).text("status.phase"), "Active");
  EXPECT_TRUE(w.get("serviceaccounts", kNs, "default"));
  ASSERT_TRUE(w.remove("configmaps", kNs, "later"));
  EXPECT_EQ(undo(admin, revision), "");
  EXPECT_EQ(w.get("namespaces", "", kNs).text("status.phase"), "Terminating");
}

TEST_F(UndoWithStore, DeletesNothingAfterARefusal) {
  ASSERT_TRUE(apply("configmaps", config("frozen", "1")));
  uint64_t revision = revision_of(apply("configmaps", config("new", "1"), "g"));
  json::value frozen = config("frozen", "2");
  frozen.as_object()["immutable"] = true;
  ASSERT_TRUE(apply("configmaps", frozen, "g"));
  EXPECT_THAT(undo(admin, revision), HasSubstr("configmap/new -n golden: it stays"));
  EXPECT_EQ(value("new"), "1");
}

TEST_F(UndoWithStore, RestoresTheClaimsThatWentWithThePodsOfAScaledSet) {
  ASSERT_TRUE(w.create("statefulsets", kNs, json::serialize(sample_of(kind("statefulsets")))));
  ASSERT_TRUE(w.create("persistentvolumeclaims", kNs,
                       json::serialize(sample_of(kind("persistentvolumeclaims")))));
  uint64_t revision =
      revision_of(w.patch("statefulsets", kNs, "one", R"({"spec":{"replicas":0}})"));
  kit::WriteOptions options;
  options.cause.revisions = {Revision(revision)};
  ASSERT_TRUE(w.call(
      kit::merge_patch_request(
          {&kind("persistentvolumeclaims"), kNs, "one"},
          R"({"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"Pod","name":"one-0","uid":"u","controller":true}]}})",
          options),
      "controllers"));
  ASSERT_TRUE(w.call(ApiWorld::request(wire::Verb::Delete, "persistentvolumeclaims", kNs, "one"),
                     "controllers"));
  finish_deletion("persistentvolumeclaims", kNs, "one");
  EXPECT_THAT(undo(admin, revision), HasSubstr("the data of its volume v doesn't return"));
  EXPECT_TRUE(w.get("persistentvolumeclaims", kNs, "one"));
}

TEST_F(UndoWithStore, ReportsNoSuccessIfAnotherObjectTookTheName) {
  ASSERT_TRUE(apply("configmaps", config("a", "1")));
  uint64_t edit = revision_of(apply("configmaps", config("a", "2")));
  uint64_t deletion = revision_of(w.remove("configmaps", kNs, "a"));
  EXPECT_THAT(undo(admin, edit), HasSubstr("it was deleted later"));
  ASSERT_TRUE(apply("configmaps", config("a", "3")));
  EXPECT_THAT(undo(admin, deletion), HasSubstr("another object has its name"));
  ASSERT_TRUE(w.remove("configmaps", kNs, "a"));
  EXPECT_EQ(undo(admin, deletion), "");
  EXPECT_EQ(undo(admin, edit), "");
  EXPECT_EQ(value("a"), "1");
}

TEST_F(UndoWithStore, NeverRestoresAPurgedValue) {
  ASSERT_TRUE(apply("configmaps", config("a", "leaked")));
  uint64_t revision = revision_of(apply("configmaps", config("a", "2")));
  w.world.run_for(std::chrono::seconds(5));
  std::string token;
  do {
    wire::RequestT r = ApiWorld::request(wire::Verb::Purge, "configmaps", kNs, "a");
    r.operations[0]->paths = {"data.a"};
    r.operations[0]->continue_token = token;
    Got got = w.call(std::move(r));
    ASSERT_TRUE(got) << got.message();
    token = got.outcome.continue_token;
    w.world.run_for(std::chrono::seconds(1));
  } while (!token.empty());
  EXPECT_THAT(undo(admin, revision), HasSubstr("were purged"));
  EXPECT_EQ(value("a"), "2");
}

TEST_F(UndoWithStore, AServiceWhoseAddressIsTakenReturnsWithAnother) {
  auto service = [](const char* name, const std::string& address) {
    return fmt::format(
        R"({{"metadata":{{"name":"{}"}},"spec":{{"clusterIP":"{}","ports":[{{"port":80}}]}}}})",
        name, address);
  };
  std::string address = w.create("services", kNs, service("a", "")).text("spec.clusterIP");
  uint64_t revision = revision_of(w.remove("services", kNs, "a"));
  ASSERT_TRUE(w.create("services", kNs, service("b", address)));
  EXPECT_THAT(undo(admin, revision), HasSubstr("its address is taken"));
  EXPECT_TRUE(w.get("services", kNs, "a"));
  EXPECT_THAT(undo(admin, revision), HasSubstr("not with clusterIP"));
}

TEST_F(UndoWithStore, NamesTheMessagesOfAQueueAndTheFilesOfAnImage) {
  ASSERT_TRUE(w.create("queues", kNs, json::serialize(sample_of(kind("queues")))));
  ASSERT_TRUE(w.patch("queues", kNs, "one", R"({"status":{"secretName":"one"}})", "status"));
  uint64_t revision = revision_of(w.remove("queues", kNs, "one"));
  finish_deletion("queues", kNs, "one");
  EXPECT_THAT(undo(admin, revision), HasSubstr("its messages don't return"));
  EXPECT_TRUE(w.get("queues", kNs, "one"));

  json::value image = sample_of(kind("images"));
  image.at("spec").as_object()["nodes"] = {{"n1", "192.0.2.1:10251"}};
  ASSERT_TRUE(w.create("images", "", json::serialize(image)));
  revision = revision_of(w.remove("images", "", "one"));
  finish_deletion("images", "", "one");
  EXPECT_THAT(undo(admin, revision), HasSubstr("import it again"));
  EXPECT_FALSE(w.get("images", "", "one"));
}

TEST_F(UndoWithStore, SkipsAPushAndNamesAPushedImageThatIsGone) {
  uint64_t created = revision_of(w.create("pods", kNs, R"({"metadata":{"name":"p"},"spec":
      {"containers":[{"name":"c","image":"cluster.kubus.local/golden/web:1"}]}})"));
  const std::string digest = "sha256:" + std::string(64, 'a'),
                    name = pushed::object_name("web", digest);
  const pushed::Image image{kNs, "web", digest, {"1"}, {digest}};
  uint64_t push = revision_of(w.create("pushedimages", kNs, json::serialize(image.to_json())));
  EXPECT_EQ(*undo::last_change_by_person_in(admin, kNs), created);
  undo(admin, push);
  EXPECT_EQ(undo(admin, revision_of(w.remove("pushedimages", kNs, name))), "");
  EXPECT_EQ(undo(admin, revision_of(w.remove("pods", kNs, "p"))), "");
  ASSERT_TRUE(w.remove("pushedimages", kNs, name));
  EXPECT_THAT(undo(admin, revision_of(w.remove("pods", kNs, "p"))), HasSubstr("web:1 is gone"));
}

// ---- dependents and namespaces ----

TEST_F(UndoWithStore, RestoresDependentsThatNoChainOfCausesLeadsTo) {
  Got owner = apply("configmaps", config("owner", "1"));
  Got child =
      apply("secrets", owned(json::object{{"metadata", {{"name", "child"}}}}, "ConfigMap", owner));
  ASSERT_TRUE(apply("configmaps", owned(config("grandchild", "1"), "Secret", child)));
  ASSERT_TRUE(apply("configmaps", owned(config("unwanted", "1"), "ConfigMap", owner)));
  uint64_t revision = revision_of(w.remove("configmaps", kNs, "owner"));
  ASSERT_TRUE(w.remove("configmaps", kNs, "unwanted"));
  ASSERT_TRUE(w.remove("secrets", kNs, "child", "controllers"));
  ASSERT_TRUE(w.remove("configmaps", kNs, "grandchild", "controllers"));
  EXPECT_EQ(undo(admin, revision), "");
  auto owner_of = [](const Got& got) { return got.at("metadata.ownerReferences").at(0).at("uid"); };
  child = w.get("secrets", kNs, "child");
  EXPECT_EQ(owner_of(child), w.get("configmaps", kNs, "owner").at("metadata.uid"));
  EXPECT_EQ(owner_of(w.get("configmaps", kNs, "grandchild")), child.at("metadata.uid"));
  EXPECT_EQ(value("unwanted"), "(none)");
  EXPECT_FALSE(undo::has_steps(undo::plan_undo(admin, revision).value()));
}

TEST_F(UndoWithStore, ALargeUndoCanBeResumedAndUndone) {
  constexpr size_t kObjects = 700;
  for (size_t i = 0; i < kObjects; ++i)
    ASSERT_TRUE(apply("configmaps", config(fmt::format("c{}", i), "1")));
  ASSERT_TRUE(w.patch("serviceaccounts", kNs, "default", R"({"imagePullSecrets":[{"name":"s"}]})"));
  uint64_t revision = delete_namespace();
  auto plan = undo::plan_undo(admin, revision);
  ASSERT_TRUE(plan && undo::dry_run_undo(admin, &*plan) && undo::check_complete(*plan, ""));
  std::string text = undo::undo_text(*plan, {});
  EXPECT_LE(std::ranges::count(text, '\n'), 15) << text;
  admin.writes_left = 1;
  EXPECT_FALSE(undo::execute_undo(admin, &*plan));
  EXPECT_TRUE(plan->undone_at);
  EXPECT_LT(w.list("configmaps", kNs).items.size(), kObjects);
  EXPECT_EQ(undo(admin, revision), "");
  EXPECT_EQ(read_objects(admin, {&kind("configmaps"), kNs, {}}, "", "", {}).value().size(),
            kObjects);
  EXPECT_FALSE(w.get("serviceaccounts", kNs, "default").at("imagePullSecrets").is_null());

  revision =
      revision_of(w.call(ApiWorld::request(wire::Verb::DeleteCollection, "configmaps", kNs, "")));
  EXPECT_EQ(undo(admin, revision), "");
  EXPECT_EQ(read_objects(admin, {&kind("configmaps"), kNs, {}}, "", "", {}).value().size(),
            kObjects);
  EXPECT_EQ(undo(admin, undo::last_change_by_person_in(admin, kNs).value()), "");
  EXPECT_TRUE(w.list("configmaps", kNs).items.empty());
}

TEST_F(UndoWithStore, RestoresWhatACommandDeletedBeforeItsNamespace) {
  ASSERT_TRUE(apply("configmaps", config("a", "1")));
  uint64_t revision =
      revision_of(send(ApiWorld::request(wire::Verb::Delete, "configmaps", kNs, "a"), "g"));
  ASSERT_TRUE(send(ApiWorld::request(wire::Verb::Delete, "namespaces", "", kNs), "g"));
  EXPECT_THAT(undo(admin, revision), HasSubstr("undo this again once it is gone"));
  delete_namespace();
  EXPECT_EQ(undo(admin, revision), "");
  EXPECT_EQ(value("a"), "1");
}

// ---- rights ----

TEST_F(UndoWithStore, WorksWithEditInOneNamespaceAndNamesALackingRight) {
  make_editor("ann");
  Reader ann(w, "ann");
  ASSERT_TRUE(apply("configmaps", config("a", "1")));
  uint64_t revision = revision_of(apply("configmaps", config("a", "2"), "g", "ann"));
  ASSERT_TRUE(apply("secrets", json::object{{"metadata", {{"name", "s"}}}}, "g", "ann"));
  uint64_t hidden =
      revision_of(w.create("configmaps", "default", json::serialize(config("hidden", "1"))));
  EXPECT_EQ(undo::last_change_by_person_in(ann, "").value(), revision + 1);
  EXPECT_EQ(undo(ann, revision), "");
  EXPECT_EQ(value("a"), "1");
  EXPECT_FALSE(w.get("secrets", kNs, "s"));
  EXPECT_THAT(undo(ann, hidden), AllOf(HasSubstr("right to get"), Not(HasSubstr("hidden"))));

  revision = revision_of(w.remove("configmaps", kNs, "a"));
  EXPECT_THAT(undo::plan_undo(ann, revision).value().unchecked, ::testing::Contains("roles"));
  EXPECT_EQ(undo(ann, revision), "");
  EXPECT_EQ(value("a"), "1");

  revision = revision_of(w.create("resourcequotas", kNs, R"({"metadata":{"name":"q"}})"));
  EXPECT_THAT(undo(ann, revision), HasSubstr("cannot delete resource \"resourcequotas\""));
}

TEST_F(UndoWithStore, AnEditorRestoresAStatefulSetButNotItsEarlierRevisions) {
  make_editor("ann");
  Reader ann(w, "ann");
  ASSERT_TRUE(w.create("statefulsets", kNs, json::serialize(sample_of(kind("statefulsets")))));
  auto delete_with_revisions = [&](int count) {
    Got set = w.get("statefulsets", kNs, "one");
    for (int i = 1; i <= count; ++i) {
      json::value revision = sample_of(kind("controllerrevisions"));
      revision.at("metadata").at("name") = fmt::format("one-{}", i);
      EXPECT_TRUE(w.create("controllerrevisions", kNs,
                           json::serialize(owned(revision, "StatefulSet", set))));
    }
    uint64_t deletion = revision_of(w.remove("statefulsets", kNs, "one"));
    EXPECT_TRUE(
        w.call(ApiWorld::request(wire::Verb::DeleteCollection, "controllerrevisions", kNs, ""),
               "controllers"));
    return deletion;
  };
  EXPECT_EQ(undo(ann, delete_with_revisions(1)), "");
  EXPECT_THAT(undo(ann, delete_with_revisions(2)),
              HasSubstr("cannot create resource \"controllerrevisions\""));
  EXPECT_TRUE(w.get("statefulsets", kNs, "one"));
}

TEST_F(UndoWithStore, ALongPlanShowsEveryStepThatWidensAccess) {
  for (int i = 0; i < 15; ++i) ASSERT_TRUE(apply("configmaps", config(fmt::format("c{}", i), "1")));
  const std::array sensitive{"subscriptions", "users", "rolebindings",
                             "mutatingwebhookconfigurations"};
  auto remove = [&](const char* resource, const std::string& name) {
    const char* ns = kind(resource).namespaced ? kNs : "";
    return revision_of(send(ApiWorld::request(wire::Verb::Delete, resource, ns, name), "command"));
  };
  for (const char* resource : sensitive) {
    revision_of(w.create(resource, kind(resource).namespaced ? kNs : "",
                         json::serialize(sample_of(kind(resource)))));
  }
  for (int i = 0; i < 15; ++i) remove("configmaps", fmt::format("c{}", i));
  uint64_t last = 0;
  for (const char* resource : sensitive) last = remove(resource, "one");
  auto plan = undo::plan_undo(admin, last);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  std::string text = undo::undo_text(*plan, {});
  EXPECT_THAT(text, HasSubstr("more objects (--all)"));
  EXPECT_THAT(text, HasSubstr("one -n golden\n  warning: you become this Subscription's writer"));
  EXPECT_THAT(text, HasSubstr("one -n golden\n  warning: this can grant permissions again"));
  const json::object report = undo::undo_json(*plan);
  for (const json::value& step : report.at("steps").as_array())
    EXPECT_EQ(step.as_object().contains("warning"), step.at("kind") != "ConfigMap") << step;
}

// ---- exported manifests ----

TEST_F(UndoWithStore, AnExportOfAnEarlierVersionCanBeApplied) {
  ObjectKey key{&kind("configmaps"), kNs, "a"};
  const json::value exported = apply("configmaps", config("a", "1")).object;
  auto reapply = [&](json::value manifest) {
    std::string warning;
    auto force = undo::prepare_export(admin, key, &manifest, &warning);
    return force ? apply("configmaps", manifest, "", "", *force).message() : force.error().message;
  };
  ASSERT_TRUE(w.patch("configmaps", kNs, "a", R"({"data":{"a":"2"}})", "", "controllers"));
  json::value edited = exported;
  edited.at("data").at("a") = "3";
  EXPECT_THAT(reapply(edited), HasSubstr("has been modified"));
  EXPECT_EQ(reapply(exported), "");
  EXPECT_EQ(value("a"), "1");
  ASSERT_TRUE(w.remove("configmaps", kNs, "a"));
  EXPECT_EQ(reapply(edited), "");
  EXPECT_EQ(reapply(exported), "");
  EXPECT_EQ(value("a"), "1");
}

class ExportedClaims : public UndoWithStore {
 protected:
  // Creates the object as `kubus apply` does. Returns the error or the warning.
  std::string restore(const char* resource, json::value manifest) {
    ObjectKey key{&kind(resource), kind(resource).namespaced ? kNs : "",
                  undo::metadata_text(manifest, "name")};
    std::string warning;
    auto prepared = undo::prepare_export(admin, key, &manifest, &warning);
    if (!prepared) return prepared.error().message;
    return w.create(resource, key.ns, json::serialize(manifest)).message() + warning;
  }
  static json::value foreign(json::value object) {
    json::object& meta = object.at("metadata").as_object();
    meta["uid"] = "elsewhere";
    meta["resourceVersion"] = "7";
    meta["creationTimestamp"] = "2001-01-01T00:00:00Z";
    return object;
  }
  Got stored_claim() { return w.get("persistentvolumeclaims", kNs, "data"); }

  const json::value claim = json::parse(R"({"metadata":{"name":"data","annotations":{
      "pv.kubernetes.io/bind-completed":"yes","pv.kubernetes.io/bound-by-controller":"yes"}},
      "spec":{"volumeName":"v","accessModes":["ReadWriteOnce"],
      "resources":{"requests":{"storage":"1Gi"}}}})");
  const json::value volume = json::parse(R"({"metadata":{"name":"v"},"spec":{
      "accessModes":["ReadWriteOnce"],"capacity":{"storage":"1Gi"},"hostPath":{"path":"/v"},
      "claimRef":{"namespace":"golden","name":"data","uid":"elsewhere"}},
      "status":{"phase":"Bound"}})");
};

TEST_F(ExportedClaims, OfAnotherClusterKeepTheirVolume) {
  EXPECT_EQ(restore("persistentvolumes", foreign(volume)), "");
  EXPECT_EQ(w.get("persistentvolumes", "", "v").at("spec.claimRef"),
            json::parse(R"({"namespace":"golden","name":"data"})"));
  EXPECT_EQ(restore("persistentvolumeclaims", foreign(claim)), "");
  EXPECT_EQ(stored_claim().text("spec.volumeName"), "v");
}

TEST_F(ExportedClaims, OfAnotherClusterWaitForTheirVolume) {
  EXPECT_THAT(restore("persistentvolumeclaims", foreign(claim)), HasSubstr("stays Pending"));
  EXPECT_EQ(stored_claim().text("spec.volumeName"), "v");
}

TEST_F(ExportedClaims, OfAnotherClusterAreRefusedIfTheirVolumeIsTaken) {
  ASSERT_TRUE(w.create("persistentvolumes", "", json::serialize(volume)));
  EXPECT_THAT(restore("persistentvolumeclaims", foreign(claim)), HasSubstr("another claim"));
  EXPECT_FALSE(stored_claim());
}

TEST_F(ExportedClaims, OfThisClusterGetANewVolumeWithAWarning) {
  const Got exported = w.create("persistentvolumeclaims", kNs, json::serialize(claim));
  ASSERT_TRUE(w.remove("persistentvolumeclaims", kNs, "data"));
  finish_deletion("persistentvolumeclaims", kNs, "data");
  EXPECT_THAT(restore("persistentvolumeclaims", exported.object), HasSubstr("gets a new volume"));
  EXPECT_FALSE(stored_claim().at("spec").as_object().contains("volumeName"));
}

TEST(CustomObjects, AnAdoptedOneDoesNotReturnWithItsOwner) {
  schema::KindInfo custom;
  custom.number = schema::kFirstCustomNumber;
  auto with_other_writer_of = [](std::string_view part) {
    return json::parse(fmt::format(
        R"({{"metadata":{{"ownerReferences":[{{"uid":"u","controller":true}}],"managedFields":[
        {{"manager":"operator","operation":"Update","apiVersion":"a.test/v1","fieldsType":"FieldsV1",
          "fieldsV1":{{"f:metadata":{{"f:ownerReferences":{{}}}},"f:spec":{{"f:a":{{}}}}}}}},
        {{"manager":"other","operation":"Update","apiVersion":"a.test/v1","fieldsType":"FieldsV1",
          "fieldsV1":{{"f:{}":{{"f:b":{{}}}}}}}}]}}}})",
        part));
  };
  EXPECT_TRUE(undo::returns_with_owner(custom, with_other_writer_of("status")));
  EXPECT_FALSE(undo::returns_with_owner(custom, with_other_writer_of("spec")));
}

}  // namespace
}  // namespace kubus::inquiry
