#include "services/history/outline/asking.h"

#include <boost/json/parse.hpp>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/history/replay/lane_source.h"

namespace kubus::outline {

// While the store's outline is behind, each request makes it read a part of the history. The
// token lets the store put writes first.
Result<boost::json::object> ask_store(inquiry::Source& source, const Question& question,
                                      bool waits) {
  constexpr size_t kFewRequests = 16;
  std::string text = question.text(), token;
  for (size_t sent = 0; waits || sent < kFewRequests; ++sent) {
    wire::RequestT request = replay::history_request({"", "", "*", "", ""}, Revision());
    request.operations[0]->verb = wire::Verb::Heads;
    request.operations[0]->patch.assign(text.begin(), text.end());
    request.operations[0]->continue_token = token;
    auto answer = source.call(std::move(request));
    if (!answer) return answer.error();
    const auto* body = answer->outcome().text();
    if (body != nullptr && body->size() > 0)
      return std::move(boost::json::parse(as_text({body->data(), body->size()})).as_object());
    token = text_of(answer->outcome().continue_token());
    if (token.empty())
      return Error(Code::kUnavailable, "the store is of an earlier release; finish the upgrade");
  }
  return Error(Code::kUnavailable, "the store is still reading the history");
}

}  // namespace kubus::outline
