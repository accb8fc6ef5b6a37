// The question and the answer of a plan, as tables or JSON. What is accepted must be written as
// JSON that reads the same, and the text of an answer must have no control characters but its
// newlines.
#include <algorithm>
#include <boost/json.hpp>

#include "bus/kit/reports.h"
#include "services/history/plan/operations.h"
#include "tests/fuzz/input.h"

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus::plan;
  using enum kubus::kit::Report;
  using boost::json::serialize;
  using kubus::kit::report_as_text;
  std::string_view text = kubus::fuzz::Input(data, size).rest();
  if (auto question = parse_question(report_as_text(kPlanQuestion, kubus::as_bytes(text)))) {
    auto again = parse_question(serialize(question_json(*question)));
    KUBUS_CHECK(again && again->operations.size() == question->operations.size() &&
                again->type == question->type && again->node == question->node);
    (void)request_of(question->operations, kubus::schema::builtin_registry());
  }
  if (auto answer = parse_answer(report_as_text(kPlanAnswer, kubus::as_bytes(text)))) {
    auto again = parse_answer(serialize(answer_json(*answer)));
    KUBUS_CHECK(again && again->verdict == answer->verdict &&
                again->consequences.size() == answer->consequences.size());
    KUBUS_CHECK(std::ranges::none_of(answer_text(*answer, false) + answer_markdown(*answer),
                                     [](unsigned char c) { return c < ' ' && c != '\n'; }));
  }
  return 0;
}
