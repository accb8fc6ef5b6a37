// Programs as authors, on a real store. The test plays the pipeline, Argo CD and Flux.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <boost/json.hpp>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/gateway/history/routes.h"
#include "services/gateway/testing/exchange.h"
#include "services/history/explanation/explanation.h"
#include "services/history/explanation/record/gitops.h"
#include "services/history/releases/listing.h"
#include "tests/components/explanation/user_source.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;
using store::testing::Got;
using ::testing::HasSubstr;

constexpr const char* kCi = "system:serviceaccount:ci:bot";
constexpr const char* kArgo = "system:serviceaccount:default:argocd-application-controller";
constexpr const char* kKustomize = "system:serviceaccount:flux:kustomize-controller";
constexpr const char* kHelm = "system:serviceaccount:flux:helm-controller";

class Authors : public ::testing::Test {
 protected:
  Authors() {
    int n = 0;
    for (const char* user : {"ann", kCi, kArgo, kKustomize, kHelm})
      w_.grant(user, "", std::to_string(++n),
               R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
    w_.grant("vic", "default", "vic",
             R"({"apiGroups":[""],"resources":["configmaps"],"verbs":["get","list","watch"]})");
    start_ = create("ann", "cm", R"({"metadata":{"name":"a"},"data":{"x":"1","y":"1"}})");
  }

  ObjectKey key(const char* word, const char* name = "a") {
    const auto* kind = w_.host("store").ports().kinds.by_user_word(word);
    return {kind, kind->namespaced ? ns_ : "", name};
  }
  uint64_t done(const Got& got) {
    EXPECT_TRUE(got) << got.message();
    w_.world.run_for(std::chrono::seconds(2));
    return got.revision();
  }
  uint64_t create(const char* user, const char* word, std::string_view text) {
    json::object object = json::parse(text).as_object();
    ObjectKey made = key(word);
    object["apiVersion"] = made.kind->api_version();
    object["kind"] = made.kind->kind;
    return done(w_.as(user, kit::create_request(*made.kind, made.ns, object, {}).value()));
  }
  // "<1>" stands for the commit 111…1.
  uint64_t change(const char* user, const char* word, std::string patch, const char* part = "") {
    for (size_t at = 0; (at = patch.find('<')) != std::string::npos;)
      patch.replace(at, 3, 40, patch[at + 1]);
    return done(w_.as(user, kit::merge_patch_request(key(word), patch, {.subresource = part})));
  }
  uint64_t remove(const char* user, const char* word, const char* name = "a") {
    return done(w_.as(user, kit::delete_request(key(word, name), 0, {})));
  }
  void compact_to(uint64_t revision) {
    store::State& state = w_.store().state();
    state.compact_to(Revision(revision));
    ASSERT_TRUE(
        w_.world.run_until([&] { return state.committed().compacted().value() >= revision; }));
  }
  std::string data() { return json::serialize(w_.get("configmaps", ns_, "a").at("data")); }

  // Returns the answer, or the message of the error.
  std::string undo(const json::object& body, const char* user = "ann") {
    using namespace gateway::history;
    gateway::FakeExchange exchange("POST", "/history/v1/undo");
    exchange.r.headers.emplace("content-type", "application/json");
    exchange.r.body = json::serialize(body);
    UserSource source(w_, user);
    auto route = std::ranges::find(routes(), std::string_view("/history/v1/undo"), &Route::path);
    auto arguments = Arguments::parse(exchange.r, route->parameters, source.kinds());
    inquiry::Notes notes;
    Answer answer = arguments ? route->answer({source, *arguments, &notes}) : arguments.error();
    return answer ? json::serialize(*answer) : answer.error().message;
  }
  std::string undo_by(const char* author, const char* user = "ann") {
    return undo({{"by", author}, {"since", start_}}, user);
  }

  releases::Listing listed(releases::Query query = {}, const char* user = "ann") {
    UserSource source(w_, user);
    inquiry::Notes notes;
    query.synced_commit = synced_commit;
    return releases::list_releases(source, query, &notes).value();
  }

  store::testing::ApiWorld w_{1, [] {
                                store::StoreOptions options;
                                options.state.keep_changes = std::chrono::days(90);
                                return options;
                              }()};
  std::string ns_ = "default";
  uint64_t start_ = 0;
};

TEST_F(Authors, AnUndoRevertsAllOfOneAuthorAndKeepsWhatOthersWroteBetween) {
  change(kCi, "cm", R"({"data":{"x":"2"}})");
  change("ann", "cm", R"({"data":{"y":"ann"}})");
  change(kCi, "cm", R"({"data":{"x":"3","z":"3"}})");
  create(kCi, "secret", R"({"metadata":{"name":"a"}})");
  create(kCi, "lease", R"({"metadata":{"name":"a"}})");
  EXPECT_THAT(undo_by(kCi, "vic"), HasSubstr("nothing was undone"));
  EXPECT_THAT(undo_by(kCi, "vic"), ::testing::Not(HasSubstr("secret")));
  for (const char* name : {"serviceaccount:ci:bot", kCi}) {
    EXPECT_THAT(undo_by(name), HasSubstr(R"("complete":true)"));
    EXPECT_EQ(data(), R"({"x":"1","y":"ann"})");
  }
  EXPECT_FALSE(w_.get("secrets", ns_, "a"));
  EXPECT_TRUE(w_.get("leases", ns_, "a"));
}

TEST_F(Authors, AFieldThatAnotherOverwroteBetweenIsAConflict) {
  change(kCi, "cm", R"({"data":{"x":"2"}})");
  uint64_t anns = change("ann", "cm", R"({"data":{"x":"ann"}})");
  change(kCi, "cm", R"({"data":{"y":"2"}})");
  EXPECT_THAT(undo_by(kCi), HasSubstr("nothing was undone: configmap/a data.x"));
  start_ = anns;
  undo_by(kCi);
  EXPECT_EQ(data(), R"({"x":"ann","y":"1"})");
}

TEST_F(Authors, ADeletedObjectReturnsWithOnlyTheChangesOfOthers) {
  change(kCi, "cm", R"({"data":{"x":"2"}})");
  change("ann", "cm", R"({"data":{"y":"ann"}})");
  remove(kCi, "cm");
  EXPECT_THAT(undo_by(kCi), HasSubstr("undoneAt"));
  EXPECT_EQ(data(), R"({"x":"1","y":"ann"})");
}

TEST_F(Authors, ANamespaceThatCameAndWentStaysAway) {
  ns_ = "preview";
  create(kCi, "ns", R"({"metadata":{"name":"preview"}})");
  create("ann", "cm", R"({"metadata":{"name":"a"}})");
  remove(kCi, "ns", "preview");
  done(w_.remove("configmaps", ns_, "a", "controllers"));
  json::value ending = w_.get("namespaces", "", ns_).object;
  ending.as_object()["spec"] = json::object();
  done(w_.update("namespaces", ending, "finalize", "controllers"));
  EXPECT_THAT(undo_by(kCi), HasSubstr(R"("complete":true)"));
  EXPECT_FALSE(w_.get("namespaces", "", ns_));
}

TEST_F(Authors, AnUndoTakesOnlyWhatWasNamed) {
  uint64_t first = change(kCi, "cm", R"({"data":{"x":"2"}})");
  change(kCi, "cm", R"({"data":{"y":"2"}})");
  EXPECT_THAT(undo_by("bot"), HasSubstr("there are changes by serviceaccount:ci:bot"));
  EXPECT_THAT(undo_by("gateway"), HasSubstr("changed nothing"));
  EXPECT_THAT(undo({{"by", kCi}}), HasSubstr(R"(required with "by")"));
  EXPECT_THAT(undo({{"last", true}, {"since", 1}}), HasSubstr(R"(required with "since")"));
  EXPECT_THAT(undo({{"by", kCi}, {"since", 1}, {"namespace", "other"}}),
              HasSubstr("changed nothing"));
  EXPECT_THAT(undo({{"last", true}, {"dryRun", true}}), HasSubstr(R"("author":"ann")"));
  undo({{"by", kCi}, {"since", start_}, {"until", first}});
  EXPECT_EQ(data(), R"({"x":"1","y":"2"})");
}

TEST_F(Authors, AnUndoReachesIntoOldChanges) {
  create("ann", "cm", R"({"metadata":{"name":"b"}})");
  change(kCi, "cm", R"({"data":{"x":"2"}})");
  remove(kCi, "cm", "b");
  compact_to(change("ann", "cm", R"({"data":{"y":"ann"}})"));
  change(kCi, "cm", R"({"data":{"x":"3"}})");
  EXPECT_THAT(undo({{"by", kCi}, {"since", "-30d"}}), HasSubstr("undoneAt"));
  EXPECT_EQ(data(), R"({"x":"1","y":"ann"})");
  EXPECT_TRUE(w_.get("configmaps", ns_, "b"));
}

TEST_F(Authors, TheLastChangeOfAPersonCanBeAnOldChange) {
  change("ann", "cm", R"({"data":{"x":"2"}})");
  change("ann", "cm", R"({"data":{"x":"3"}})");
  ns_ = "kube-public";
  create("ann", "secret", R"({"metadata":{"name":"a"}})");
  ns_ = "default";
  compact_to(change(kCi, "cm", R"({"data":{"y":"2"}})"));
  EXPECT_THAT(undo({{"last", true}, {"dryRun", true}}), HasSubstr("kube-public"));
  EXPECT_THAT(undo({{"last", true}, {"dryRun", true}}, "vic"), HasSubstr("ConfigMap"));
  EXPECT_THAT(undo({{"last", true}, {"namespace", "other"}}), HasSubstr("no person changed"));
  EXPECT_THAT(undo({{"last", true}, {"namespace", ns_}}), HasSubstr("undoneAt"));
  EXPECT_EQ(data(), R"({"x":"2","y":"2"})");
  undo({{"last", true}});
  EXPECT_EQ(data(), R"({"x":"3","y":"2"})");
}

TEST_F(Authors, AnUndoSaysWhatOldChangesLack) {
  create("ann", "secret", R"({"metadata":{"name":"a"},"stringData":{"k":"1"}})");
  uint64_t secret = change("ann", "secret", R"({"stringData":{"k":"2"}})");
  uint64_t deletion = remove("ann", "cm");
  compact_to(create("ann", "cm", R"({"metadata":{"name":"b"}})"));
  EXPECT_THAT(undo({{"revision", secret}}), HasSubstr("don't keep the values of Secrets"));
  std::string plan = undo({{"revision", deletion}});
  EXPECT_THAT(plan, HasSubstr("deleted with their owner"));
  EXPECT_THAT(plan, HasSubstr(R"("unchecked":[])"));
}

TEST_F(Authors, AnUndoThatRevertsHelmsRecordsWarns) {
  create(kCi, "secret", R"({"metadata":{"name":"sh.helm.release.v1.web.v2"}})");
  done(w_.as(kCi, kit::merge_patch_request(key("cm"), R"({"data":{"x":"2"}})",
                                           {.field_manager = "helm"})));
  EXPECT_THAT(undo_by(kCi), HasSubstr("the plan also reverts its records"));
}

// The incident is the deletion of the ConfigMap.
class GitOps : public Authors {
 protected:
  void define(const char* group, const char* kind, const char* plural, bool status = true) {
    done(w_.create("customresourcedefinitions", "",
                   fmt::format(R"({{"metadata":{{"name":"{2}.{0}"}},"spec":{{"group":"{0}",
        "scope":"Namespaced","names":{{"plural":"{2}","kind":"{1}"}},"versions":[{{"name":"v1",
        "served":true,"storage":true,"subresources":{{{3}}},"schema":{{"openAPIV3Schema":
        {{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}}}}]}}}})",
                               group, kind, plural, status ? R"("status":{})" : "")));
    create("ann", plural, R"({"metadata":{"name":"a"},"spec":{"url":"ssh://git/shop",
        "source":{"repoURL":"https://bot:hunter2@git/shop"},
        "sourceRef":{"kind":"GitRepository","name":"a"}}})");
  }
  void install_argo() {
    define("argoproj.io", "Application", "applications", false);
    change(kArgo, "cm", R"({"metadata":{"annotations":
        {"argocd.argoproj.io/tracking-id":"a:/ConfigMap:default/a"}}})");
    change(kArgo, "application", R"({"status":{"history":[{"revision":"<1>"}]},
                                     "operation":{"sync":{"revision":"<2>"}}})");
  }
  void install_flux() {
    define("source.toolkit.fluxcd.io", "GitRepository", "gitrepositories");
    define("source.toolkit.fluxcd.io", "HelmChart", "helmcharts");
    define("kustomize.toolkit.fluxcd.io", "Kustomization", "kustomizations");
    define("helm.toolkit.fluxcd.io", "HelmRelease", "helmreleases");
    for (const char* word : {"cm", "helmrelease"}) {
      change(kKustomize, word, R"({"metadata":{"labels":{
        "kustomize.toolkit.fluxcd.io/name":"a","kustomize.toolkit.fluxcd.io/namespace":"default",
        "helm.toolkit.fluxcd.io/name":"a","helm.toolkit.fluxcd.io/namespace":"default"}}})");
    }
    report("kustomization", R"({"lastAppliedRevision":"main@sha1:<1>",
                                "lastAttemptedRevision":"main@sha1:<2>"})");
    report("helmrelease", R"({"observedGeneration":1,"helmChart":"default/a",
                              "history":[{"chartVersion":"1.0.0"}]})");
  }
  void report(const char* word, const char* status) {
    change(kKustomize, word, fmt::format(R"({{"status":{}}})", status), "status");
  }
  Explanation why(const char* user = "ann") {
    UserSource source(w_, user);
    return explain(source, key("cm"), {}).value();
  }
  void expect_sync(const char* synced, const char* way, const char* user = "ann") {
    Explanation answer = why(user);
    EXPECT_THAT(to_text(answer, ns_), HasSubstr(fmt::format("synced by     {}\n", synced)));
    EXPECT_THAT(answer.way_back.advice, HasSubstr(way));
    EXPECT_EQ(answer.way_back.undo, 0U);
  }
};

TEST_F(GitOps, ArgosCommitIsThatOfTheChangeAndNeedsTheRightToTheApplication) {
  install_argo();
  remove(kArgo, "cm");
  change(kArgo, "application", R"({"operation":{"sync":{"revision":"<3>"}}})");
  expect_sync("Argo CD: application/a -n default, commit 2222222",
              "in Git: revert the change of 1111111..2222222 in https://git/shop.");
  expect_sync("Argo CD: application/a", "whose commit is unknown", "vic");
  EXPECT_THAT(why("vic").missing_rights, ::testing::Contains("get applications in default"));
  EXPECT_THAT(undo_by(kArgo), HasSubstr("The way back is in Git"));
  EXPECT_THAT(undo_by(kArgo), ::testing::Not(HasSubstr("Application")));
}

TEST_F(GitOps, TheCommitOfAnOldSyncIsKept) {
  install_argo();
  remove(kArgo, "cm");
  compact_to(change(kArgo, "application", R"({"operation":{"sync":{"revision":"<3>"}}})"));
  expect_sync("Argo CD: application/a -n default, commit 2222222", "in Git");
}

TEST_F(GitOps, ASyncOfABranchIsFoundByItsTime) {
  install_argo();
  change(kArgo, "application", R"({"operation":{"sync":{"revision":"HEAD"}}})");
  auto now = [&] { return codec::format_time(w_.host("store").ports().clock.wall_seconds()); };
  std::string began = now();
  remove(kArgo, "cm");
  change(kArgo, "application",
         fmt::format(R"({{"status":{{"history":[{{"revisions":["<1>","<5>"]}},
      {{"revisions":["<1>","<6>"],"deployStartedAt":"{0}","deployedAt":"{1}"}},
      {{"revisions":["<1>","<7>"],"deployStartedAt":"{1}","deployedAt":"{1}"}}]}}}})",
                     began, now()));
  expect_sync("Argo CD: application/a -n default, commit 6666666", "5555555..6666666");
}

TEST_F(GitOps, ACommitThatWasSyncedBeforeIsNotBlamed) {
  install_argo();
  change(kArgo, "application", R"({"operation":{"sync":{"revision":"<1>"}}})");
  remove(kArgo, "cm");
  expect_sync("Argo CD: application/a -n default", "no new commit");
}

TEST_F(GitOps, TheLastChangeCanBeASyncAndAManualOneIsThePersons) {
  install_argo();
  change(kArgo, "cm", R"({"data":{"x":"2"}})");
  EXPECT_EQ(json::value(to_json(why())).at_pointer("/lastChange/gitOps/commit").as_string(),
            std::string(40, '2'));
  uint64_t manual = remove("ann", "cm");
  EXPECT_FALSE(why().cause.value().delivery);
  EXPECT_EQ(why().way_back.undo, manual);
}

TEST_F(GitOps, AMarkThatIsNoNameIsNotShown) {
  change("ann", "cm", R"({"metadata":{"annotations":{"argocd.argoproj.io/tracking-id":"a;b"}}})");
  remove(kArgo, "cm");
  expect_sync("Argo CD", "in Git");
}

TEST_F(GitOps, AKustomizationsCommitIsTheOneThatItAttemptedThen) {
  install_flux();
  remove(kKustomize, "cm");
  report("kustomization", R"({"lastAttemptedRevision":"main@sha1:<3>"})");
  expect_sync("Flux: kustomization/a -n default, commit 2222222", "2222222 in ssh://git/shop");
}

TEST_F(GitOps, AHelmReleaseLeadsToTheCommitOfItsSpec) {
  install_flux();
  change(kKustomize, "helmrelease", R"({"spec":{"values":{"config":false}}})");
  report("kustomization", R"({"lastAttemptedRevision":"main@sha1:<3>"})");
  remove(kHelm, "cm");
  expect_sync("Flux: helmrelease/a -n default, commit 2222222", "in Git");
}

TEST_F(GitOps, AHelmReleaseLeadsToTheCommitOfItsChart) {
  install_flux();
  report("helmchart", R"({"artifact":{"revision":"1.1.0"},
                          "observedSourceArtifactRevision":"main@sha1:<4>"})");
  report("helmrelease", R"({"lastAttemptedRevision":"1.1.0"})");
  remove(kHelm, "cm");
  expect_sync("Flux: helmrelease/a -n default, commit 4444444", "4444444 in ssh://git/shop");
}

TEST_F(GitOps, AHelmReleaseLeadsToThePersonWhoEditedIt) {
  install_flux();
  change("ann", "helmrelease", R"({"spec":{"values":{"config":false}}})");
  remove(kHelm, "cm");
  expect_sync("Flux: helmrelease/a -n default", "revert ann's change of helmrelease/a");
}

TEST_F(GitOps, ASyncIsOneReleaseWithItsCommit) {
  install_flux();
  change(kKustomize, "cm", R"({"data":{"x":"2"}})");
  change(kKustomize, "helmrelease", R"({"spec":{"x":"2"}})");
  releases::Release sync = listed().items.at(0);
  EXPECT_EQ(sync.commit.short_text(), "2222222");
  EXPECT_EQ(sync.parts.size(), 2U);
  EXPECT_FALSE(revision_to_undo(sync));
  EXPECT_EQ(listed({}, "vic").items.at(0).commit.hash, "");
}

TEST_F(GitOps, AReleaseByArgoHasItsCommit) {
  install_argo();
  change(kArgo, "cm", R"({"data":{"x":"2"}})");
  EXPECT_EQ(listed().items.at(0).commit.short_text(), "2222222");
}

TEST_F(Authors, AnUndoByAuthorUndoesEachReleaseAlsoAfterCompaction) {
  change("ann", "cm", R"({"data":{"x":"2"}})");
  change("ann", "cm", R"({"data":{"y":"2"}})");
  undo_by("ann");
  compact_to(create(kCi, "lease", R"({"metadata":{"name":"a"}})"));
  std::vector<releases::Outcome> outcomes;
  for (const releases::Release& one : listed().items) outcomes.push_back(outcome_of(one));
  using enum releases::Outcome;
  EXPECT_THAT(outcomes, ::testing::ElementsAre(kApplied, kUndone, kUndone, kApplied));
}

TEST_F(Authors, PagesHaveEachReleaseOnceAmongTheWritesOfAnOperator) {
  std::vector<uint64_t> made{start_}, found;
  for (int i = 1; i <= 2500; ++i) {
    bool by_ann = i % 100 == 0;
    auto patch =
        kit::merge_patch_request(key("cm"), fmt::format(R"({{"data":{{"n":"{}"}}}})", i), {});
    Got got = w_.as(by_ann ? "ann" : kCi, std::move(patch));
    ASSERT_TRUE(got) << got.message();
    if (by_ann) made.insert(made.begin(), got.revision());
    w_.world.run_for(std::chrono::milliseconds(200));
  }
  for (releases::Query query{.limit = 11}; query.until.text != "0";) {
    releases::Listing page = listed(query);
    for (const releases::Release& one : page.items) found.push_back(one.command.revision());
    query.until.text = std::to_string(page.next);
  }
  EXPECT_EQ(found, made);
}

}  // namespace
}  // namespace kubus::explanation
