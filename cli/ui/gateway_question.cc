#include "cli/ui/gateway_question.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "bus/questions.h"
#include "cli/command/remote.h"
#include "cli/ui/gateway_link.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"

namespace kubus::cli {
namespace {

// A gateway ends a plan after 55 seconds.
constexpr std::chrono::seconds kMaxAnswerWait{60};
constexpr std::chrono::seconds kMaxSearch{10};
constexpr std::chrono::milliseconds kSearchAgainAfter{50};

boost::json::value json_or_null(std::string_view text) {
  boost::system::error_code ignored;
  return boost::json::parse(text, ignored);
}

// Publishes a question, and returns the first answer. That is empty if the bus server says that
// no gateway listens, as while one starts. kTimeout: none came in time.
Result<std::string> ask_on_bus(Session& session, std::string_view gateway, std::string_view route,
                               ByteView body, bus::Duration patience) {
  bus::Ports ports = session.host().ports();
  const bus::Subjects& subjects = session.client().subjects();
  const Actor& actor = session.client().options().actor;
  bus::Subject inbox = subjects.reply(actor, ports.random.suffix(12));
  std::optional<std::string> answer;
  auto answers = ports.bus.subscribe(bus::Pattern::given(inbox.str()), [&](const bus::Message& m) {
    if (!answer) answer = as_text(m.payload.view());
  });
  bool late = false;
  auto timer = ports.clock.after(patience, [&] { late = true; });
  session.run_until([&] { return late || ports.bus.connected(); });
  ports.bus.publish(bus::question(subjects, actor.value(), gateway, route), body, &inbox);
  session.run_until([&] { return late || answer; });
  if (answer) return *std::move(answer);
  return Error(Code::kTimeout,
               session.interrupted() ? "interrupted" : "the gateway didn't answer; retry");
}

Result<std::string> question_on_bus(Session& session, const GatewayRoute& route,
                                    const boost::json::value& question) {
  using kit::Report;
  Buffer search = kit::encode_report(Report::kQuery, boost::json::object());
  bus::Clock& clock = session.host().ports().clock;
  for (bus::Instant end = clock.now() + kMaxSearch; clock.now() < end && !session.interrupted();) {
    auto found = ask_on_bus(session, "", "", search, std::chrono::seconds(1));
    if (auto name =
            found ? kit::decode_report(Report::kGatewayName, as_bytes(*found)) : std::nullopt) {
      bool as_json = !kit::is_table(Report::kGatewayName, as_bytes(*found));
      Buffer body = kit::encode_answer(route.question, question, as_json);
      auto answer =
          ask_on_bus(session, text_in(*name, "gateway"), route.name, body, kMaxAnswerWait);
      if (!answer) return answer;
      if (!answer->empty())
        return kit::report_as_text(route.answer, as_bytes(*answer)) + (as_json ? "" : "\n");
    }
    bool is_due = false;
    auto pause = clock.after(kSearchAgainAfter, [&] { is_due = true; });
    session.run_until([&] { return is_due; });
  }
  if (session.interrupted()) return Error(Code::kTimeout, "interrupted");
  return Error(Code::kUnavailable, fmt::format("no gateway answers: it is down, or the cluster "
                                               "runs a release without {}; see `kubus status`",
                                               route.feature));
}

Result<std::string> question_over_https(Session& session, const Remote& cluster,
                                        const GatewayRoute& route, std::string body) {
  GatewayLink link(session.host(), cluster.context);
  auto answer = session.await<http::ClientAnswer>([&](const auto& done) {
    link.post("/history/v1/" + std::string(route.name), std::move(body), kMaxAnswerWait, done);
  });
  if (!answer) return answer.error();
  return std::move(answer->body);
}

}  // namespace

Result<std::string> ask_gateway(Session& session, const Invocation& call, const GatewayRoute& route,
                                const boost::json::value& question) {
  auto text = call.remote != nullptr ? question_over_https(session, *call.remote, route,
                                                           boost::json::serialize(question))
                                     : question_on_bus(session, route, question);
  if (!text) return text;
  boost::json::value value = json_or_null(*text);
  if (text_in(value, "status") != "Failure") return text;
  Code code = code_of_reason(text_in(value, "reason"));
  // These routes report a missing object within their answers.
  if (code != Code::kNotFound) return Error(code, printable(text_in(value, "message")));
  return Error(
      code, fmt::format("the cluster runs a release without {}; upgrade it first", route.feature));
}

}  // namespace kubus::cli
