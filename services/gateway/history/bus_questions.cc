#include "services/gateway/history/bus_questions.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "bus/questions.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/history/routes.h"

namespace kubus::gateway::history {
namespace {

constexpr size_t kMaxQuestionBytes = 64 << 10;

void publish_answer(bus::Bus& bus, const std::string& to, Result<std::string> body) {
  if (body && body->size() > bus.max_payload()) {
    body = Error(Code::kTooLarge,
                 "the answer exceeds a message of the bus; lower the limit, or name an object");
  }
  std::string text = body ? *std::move(body) : boost::json::serialize(status_of(body.error(), {}));
  repair_utf8(text);  // errors quote the question
  bus.publish(bus::Subject::received(to), as_bytes(text));
}

}  // namespace

BusQuestions::BusQuestions(bus::Ports ports, const bus::Subjects& subjects, HistoryApi& api)
    : ports_(ports),
      subjects_(subjects),
      api_(api),
      name_(ports.random.suffix(12)),
      questions_(ports.bus.subscribe(bus::all_questions(subjects),
                                     [this](const bus::Message& m) { on_message(m); })) {}

void BusQuestions::on_message(const bus::Message& message) {
  auto tokens = split(message.subject.substr(subjects_.prefix().size()), '.');
  auto sender = tokens.size() == 4 ? bus::unescape_token(tokens[1]) : std::nullopt;
  if (!sender || sender->empty() || !subjects_.reply_belongs_to(message.reply, *sender)) return;
  HistoryApi::Respond respond =
      std::bind_front(publish_answer, std::ref(ports_.bus), message.reply);
  if (tokens[2] == "_") return respond(fmt::format(R"({{"gateway":"{}"}})", name_));
  if (tokens[2] != name_) return;
  if (Status s = ask(*sender, tokens[3], as_text(message.payload.view()), respond); !s)
    respond(s.error());
}

Status BusQuestions::ask(const std::string& sender, const std::string& route_name,
                         std::string_view body, const HistoryApi::Respond& respond) {
  bool explains = sender == "subscriptions";
  bool plans = route_name == "plan";
  if (route_name != "diagnosis" &&
      (explains || (route_name != "versions" && route_name != "undo" && !plans)))
    return Error(Code::kNotFound, "the routes on the bus are diagnosis, versions, undo and plan");
  if (!plans && body.size() > kMaxQuestionBytes)
    return Error(Code::kTooLarge, "a question can have up to 64 KiB");
  const Route& route = *std::ranges::find(routes(), "/history/v1/" + route_name, &Route::path);
  HttpRequest request{.method = "POST",
                      .headers = {{"content-type", "application/json"}},
                      .body = std::string(body),
                      .peer = {"bus:" + sender}};
  std::vector<Parameter> declared = route.parameters;
  if (explains) declared.push_back({.name = "subscription", .required = true});
  auto arguments =
      plans ? Arguments::of_body(request) : Arguments::parse(request, declared, ports_.kinds);
  if (!arguments) return arguments.error();
  std::string actor =
      explains ? std::string(bus::kExplainerPrefix) + arguments->text("subscription") : sender;
  api_.ask(request, actor, route, *std::move(arguments), respond);
  return {};
}

}  // namespace kubus::gateway::history
