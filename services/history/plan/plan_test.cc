#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/kit/reports.h"
#include "services/history/plan/answer.h"
#include "services/history/plan/operations.h"
#include "services/history/plan/planning.h"
#include "services/history/plan/question.h"

namespace kubus::plan {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string error_of(std::string_view text) {
  auto question = parse_question(text);
  return question ? "no error" : question.error().message;
}

TEST(PlanQuestion, ErrorsNameTheField) {
  EXPECT_EQ(error_of("[]"), "the body: must be a JSON object");
  EXPECT_THAT(error_of("{}"), HasSubstr("must have one of operations, drain"));
  EXPECT_EQ(error_of(R"({"drain":"a","lose":"b"})"),
            R"(lose: a question with "drain" has no such member)");
  EXPECT_EQ(error_of(R"({"lose":"a","force":true})"),
            R"(force: a question with "lose" has no such member)");
  EXPECT_EQ(error_of(R"({"undo":-1})"), "undo: must be a whole number that is not negative");
  EXPECT_EQ(error_of(R"({"loseEach":false})"), "loseEach: must be true");
  EXPECT_EQ(error_of(R"({"operations":[{"verb":"get"}]})"),
            "operations[0].verb: must be one of apply, create, patch, delete");
  EXPECT_EQ(error_of(R"({"operations":[{"verb":"delete","apiVersion":"v1","kind":"Pod"}]})"),
            "operations[0].name: required");
  EXPECT_EQ(error_of(R"({"operations":[{"verb":"apply","kind":"A","object":{"kind":"B"}}]})"),
            "operations[0].kind: differs from that of the object");
  EXPECT_EQ(error_of(R"({"operations":[{"verb":"create","object":{},"admitted":{}}]})"),
            "operations[0].admitted: the verb create has no such member");
  EXPECT_THAT(error_of(R"({"drain":"a","drain":"b"})"), HasSubstr("duplicate"));
  EXPECT_EQ(error_of(R"({"operations":[
                {"verb":"delete","apiVersion":"v1","kind":"Pod","name":"a","stage":1},
                {"verb":"delete","apiVersion":"v1","kind":"Pod","name":"b"}]})"),
            "operations: must be in the order of their stages");
}

TEST(PlanQuestion, NamesItsLimits) {
  std::string many = R"({"operations":[{})";
  for (size_t i = 0; i < kMaxOperations; ++i) many += ",{}";
  EXPECT_THAT(error_of(many + "]}"), HasSubstr("up to 512 objects, and this one writes 513"));
  EXPECT_THAT(error_of(std::string(kMaxQuestionBytes + 1, ' ')), HasSubstr("up to 3072 KiB"));
}

TEST(PlanQuestion, AnObjectCanHaveItsDefinitionInTheSameQuestion) {
  auto question = parse_question(R"({"operations":[
    {"verb":"apply","object":{"apiVersion":"a.io/v1","kind":"Cat",
                              "metadata":{"name":"tom","namespace":"x"}}},
    {"verb":"apply","object":{"apiVersion":"apiextensions.k8s.io/v1",
      "kind":"CustomResourceDefinition","metadata":{"name":"cats.a.io"},
      "spec":{"group":"a.io","scope":"Namespaced","names":{"kind":"Cat","plural":"cats"}}}}]})");
  ASSERT_TRUE(question) << question.error().message;
  auto request = request_of(question->operations, schema::builtin_registry());
  ASSERT_TRUE(request) << request.error().message;
  EXPECT_EQ(request->operations[0]->resource, "cats");
  EXPECT_EQ(request->operations[0]->namespace_, "x");
  EXPECT_EQ(request->operations[0]->api_version, "a.io/v1");
  question->operations.pop_back();
  EXPECT_EQ(request_of(question->operations, schema::builtin_registry()).error().message,
            "the cluster has no kind Cat in a.io/v1");
}

// Stands for an export, of which only a Secret's existence is read.
class NoStore : public inquiry::Source {
 public:
  Result<kit::Answer> call(wire::RequestT) override { return Error(Code::kNotFound, "not found"); }
  const schema::Registry& kinds() const override { return schema::builtin_registry(); }
  int64_t now_ns() override { return 0; }
};

TEST(Planning, ARehearsalGetsNoValuesOfSecrets) {
  auto question = parse_question(R"({"operations":[
    {"verb":"apply","object":{"apiVersion":"v1","kind":"Secret","metadata":{"name":"a",
      "annotations":{"kubectl.kubernetes.io/last-applied-configuration":"hunter2",
                     "tool/original":"{first: hunter2}"}},
      "data":{"first":"hunter2"},"stringData":{"second":"hunter2"}}},
    {"verb":"patch","apiVersion":"v1","kind":"Secret","name":"a","patchType":"json","patch":[
      {"op":"add","path":"/data/third","value":"hunter2"},
      {"op":"add","path":"/stringData","value":{"fourth":"hunter2"}}]}]})");
  ASSERT_TRUE(question) << question.error().message;
  NoStore source;
  std::string seen;
  auto answer = make_plan(source, *question, true, [&](const Question& q) -> Result<Answer> {
    seen = boost::json::serialize(question_json(q));
    return Answer();
  });
  ASSERT_TRUE(answer);
  EXPECT_THAT(seen, Not(HasSubstr("hunter2")));
  for (const char* key : {"first", "second", "third", "fourth"}) EXPECT_THAT(seen, HasSubstr(key));
}

Answer shop_answer() {
  auto answer = parse_answer(R"({"revision":7,"verdict":"problems","later":1,"changes":[
    {"action":"change","kind":"Deployment","namespace":"shop","name":"api","changes":[
      {"path":"spec.template.spec.containers[name=api].resources.requests[memory]",
       "before":"256Mi","after":"3Gi"}]},
    {"action":"change","kind":"Service","namespace":"shop","name":"pay","changes":[
      {"path":"spec.selector[app]","before":"pay","after":"payments"}]}],
    "consequences":[{"level":"problem","text":"service/pay would have no backends."},
                    {"level":"warning","text":"2 Pods of job/report would be preempted."}],
    "notRehearsed":[{"type":"Containers","text":"whether the containers start."}]})");
  EXPECT_TRUE(answer) << answer.error().message;
  return *answer;
}

TEST(PlanAnswer, ItsTableLosesNothing) {
  Answer answer = shop_answer();
  answer.refusals.emplace_back();
  answer.cases.push_back({.node = "a", .consequences = {{.certain = false}}});
  inquiry::FieldChange& field = answer.changes.emplace_back().changes.emplace_back();
  field.before.emplace(nullptr);
  field.after.emplace("");
  Buffer table = kit::encode_report(kit::Report::kPlanAnswer, answer_json(answer));
  EXPECT_EQ(kit::report_as_text(kit::Report::kPlanAnswer, table),
            boost::json::serialize(answer_json(answer)));
}

TEST(PlanAnswer, Text) {
  auto again = parse_answer(boost::json::serialize(answer_json(shop_answer())));
  ASSERT_TRUE(again);
  EXPECT_EQ(answer_text(*again, false),
            "~ deployment/api   memory 256Mi → 3Gi\n"
            "~ service/pay      selector app=pay → app=payments\n"
            "\n"
            "What would happen:\n"
            "  ✗ service/pay would have no backends.\n"
            "  ! 2 Pods of job/report would be preempted.\n"
            "Not rehearsed: whether the containers start.\n");
}

TEST(PlanAnswer, UsersTextStaysText) {
  Answer answer = shop_answer();
  answer.consequences[0].text = "a\x1b[2J\n````\n@all <img>";
  EXPECT_THAT(answer_text(answer, false), HasSubstr(R"(a\u001b[2J\n````\n@all)"));
  std::string markdown = answer_markdown(answer);
  EXPECT_THAT(markdown, testing::StartsWith("### Kubus plan: a Problem would open\n\n`````diff\n"));
  EXPECT_THAT(markdown, testing::EndsWith("start.\n`````\n"));
}

TEST(PlanAnswer, TheTitleHasTheLossOfAVolume) {
  Answer answer{.consequences = {{.type = "VolumeDeleted", .level = Consequence::Level::kWarning}}};
  EXPECT_THAT(answer_markdown(answer), HasSubstr("plan: a volume would be lost\n"));
  answer.consequences[0].reason = kRetained;
  EXPECT_THAT(answer_markdown(answer), HasSubstr("plan: no Problem would open\n"));
  EXPECT_TRUE(has_warnings(answer));
  answer.consequences[0].level = Consequence::Level::kInfo;
  EXPECT_FALSE(has_warnings(answer));
}

TEST(PlanAnswer, TheJsonHasTheLossOfAVolume) {
  auto sent = [](const Answer& answer) {
    constexpr auto kTable = kit::Report::kPlanAnswer;
    return kit::report_as_text(kTable, kit::encode_report(kTable, answer_json(answer)));
  };
  Answer answer{.consequences = {{.type = "VolumeDeleted", .level = Consequence::Level::kWarning}}};
  EXPECT_THAT(sent(answer), HasSubstr(R"("losesVolume":true)"));
  EXPECT_THAT(sent(answer), HasSubstr(R"("verdict":"safe")")) << "0.3.0 refuses other words";
  answer.consequences[0].reason = kRetained;
  EXPECT_THAT(sent(answer), HasSubstr(R"("losesVolume":false)"));
  answer.cases.emplace_back().consequences = {
      {.type = "OnlyCopyLost", .level = Consequence::Level::kWarning}};
  EXPECT_THAT(sent(answer), HasSubstr(R"("losesVolume":true)"));
}

TEST(PlanAnswer, AHiddenProblemHasTheMarkOfOne) {
  Answer answer{.verdict = Verdict::kProblems, .hidden = 1};
  EXPECT_THAT(answer_text(answer, false), HasSubstr("✗ 1 consequence concerns"));
  answer.verdict = Verdict::kSafe;
  EXPECT_THAT(answer_text(answer, false), HasSubstr("! 1 consequence concerns"));
}

TEST(PlanAnswer, MarkdownFitsIntoAComment) {
  Answer answer = shop_answer();
  answer.changes.resize(5000, answer.changes[0]);
  answer.consequences.resize(5000, {.text = "1 Pod of deployment/api would move."});
  std::string markdown = answer_markdown(answer);
  EXPECT_LT(markdown.size(), 65'536U);
  EXPECT_THAT(markdown, HasSubstr("lines are left out"));
  EXPECT_THAT(markdown, HasSubstr("would have no backends"));
}

}  // namespace
}  // namespace kubus::plan
