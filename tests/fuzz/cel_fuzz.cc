// CEL: "EXPRESSION\nJSON", where the JSON is `self`. Evaluation is deterministic, its texts are
// UTF-8, and a lower limit of work gives the same result or an interruption.
#include <boost/json/parse.hpp>

#include "schemas/lib/cel/cel.h"
#include "schemas/lib/cel/text.h"
#include "tests/fuzz/input.h"

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus;
  fuzz::Input in(data, size);
  cel::Environment environment{.variables = {{"self", cel::simple_type(cel::Kind::kDyn)}},
                               .mutation = true};
  cel::Compiled compiled = cel::compile(in.line(), environment);
  KUBUS_CHECK(kubus::valid_utf8(compiled.error) &&
              compiled.error.empty() == (compiled.program != nullptr));
  if (!compiled.program) return 0;
  boost::system::error_code ignored;
  boost::json::value self = boost::json::parse(in.rest(), ignored);
  auto run = [&](uint64_t work) {
    cel::Budget budget{.work = work};
    return compiled.program->evaluate({{"self", cel::Value::of_json(self)}}, budget);
  };
  cel::Value full = run(1'000'000), limited = run(size);
  if (full.is_error() || full.is(cel::Kind::kString)) KUBUS_CHECK(kubus::valid_utf8(full.text()));
  if (limited.is_error() && limited.failure() == cel::Failure::kInterrupted) return 0;
  KUBUS_CHECK(full.kind() == limited.kind() && full.to_json() == limited.to_json());
  return 0;
}
