#include "cli/plan/asking.h"

#include <boost/json.hpp>

#include "cli/ui/gateway_question.h"

namespace kubus::cli {

Result<std::shared_ptr<PrivateReplay>> start_planning_replay(const std::string& file) {
  auto started = PrivateReplay::start({.file = file, .api = "127.0.0.1:0", .standing = true});
  if (!started) return started.error();
  return std::shared_ptr<PrivateReplay>(*std::move(started));
}

Result<std::unique_ptr<Session>> open_replay_session(const std::shared_ptr<PrivateReplay>& replay) {
  auto session = Session::open(replay->layout());
  if (!session) return session;
  (*session)->set_time([replay] { return replay->time_ns(); });
  (*session)->ask_for_kinds();
  return session;
}

Result<std::unique_ptr<Session>> open_planning_session(const Invocation& call) {
  if (!call.options.has("file")) return open_session(call);
  const auto replay = start_planning_replay(call.options.text("file"));
  return replay ? open_replay_session(*replay) : replay.error();
}

Result<plan::Answer> ask_for_plan(Session& session, const Invocation& call,
                                  const plan::Question& question, std::string* json) {
  boost::json::value asked = plan::question_json(question);
  std::string body = boost::json::serialize(asked);
  if (Status s = plan::check_limits(question.operations.size(), body.size()); !s) return s.error();
  constexpr GatewayRoute kRoute{"plan", kit::Report::kPlanQuestion, kit::Report::kPlanAnswer,
                                "`kubus plan`"};
  auto text = ask_gateway(session, call, kRoute, asked);
  if (!text && text.error().code == Code::kNotFound)
    return Error(Code::kUnavailable, text.error().message);
  if (!text) return text.error();
  auto answer = plan::parse_answer(*text);
  if (!answer)
    return Error(Code::kInternal, "the gateway's answer is malformed: " + answer.error().message);
  *json = *std::move(text);
  return answer;
}

}  // namespace kubus::cli
