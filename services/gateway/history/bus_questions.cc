#include "services/gateway/history/bus_questions.h"

#include <algorithm>
#include <boost/json.hpp>

#include <fmt/format.h>
#include <array>
#include "bus/kit/reports.h"
#include "bus/questions.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/codec.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/history/routes.h"

namespace kubus::gateway::history {
namespace {

constexpr size_t kMaxQuestionBytes = 64 << 10;

struct RouteTables {
  std::string_view route;  // as in the subject
  kit::Report question, answer;
};
constexpr std::array kRouteTables{
    RouteTables{"_", kit::Report::kQuery, kit::Report::kGatewayName},
    RouteTables{"diagnosis", kit::Report::kDiagnosisQuestion, kit::Report::kDiagnosis},
    RouteTables{"test-requests", kit::Report::kTestOrder, kit::Report::kTestAnswer},
    RouteTables{"plan", kit::Report::kPlanQuestion, kit::Report::kPlanAnswer}};

// Returns null unless the question is its route's table.
const RouteTables* tables_for(std::string_view route, ByteView question) {
  const auto* found = std::ranges::find(kRouteTables, route, &RouteTables::route);
  return found != kRouteTables.end() && kit::is_table(found->question, question) ? found : nullptr;
}

std::string answer_message(const RouteTables* tables, Result<std::string> body) {
  std::string text = body ? *std::move(body) : boost::json::serialize(status_of(body.error(), {}));
  repair_utf8(text);  // errors quote the question
  if (tables == nullptr) return text;
  auto value = codec::parse_json(text, nullptr);
  if (!value) value = boost::json::value(status_of(value.error(), {}));
  return std::string(as_text(kit::encode_report(tables->answer, *value)));
}

void publish_answer(bus::Bus& bus, const std::string& to, const RouteTables* tables,
                    Result<std::string> body) {
  std::string message = answer_message(tables, std::move(body));
  if (message.size() > bus.max_payload()) {
    message = answer_message(
        tables,
        Error(Code::kTooLarge,
              "the answer exceeds a message of the bus; lower the limit, or name an object"));
  }
  bus.publish(bus::Subject::received(to), as_bytes(message));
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
  if (tokens[2] != "_" && tokens[2] != name_) return;
  ByteView question = message.payload.view();
  const RouteTables* tables = tables_for(tokens[3], question);
  HistoryApi::Respond respond =
      std::bind_front(publish_answer, std::ref(ports_.bus), message.reply, tables);
  if (tokens[2] == "_") return respond(fmt::format(R"({{"gateway":"{}"}})", name_));
  std::string body(as_text(question));
  if (tables != nullptr) body = kit::report_as_text(tables->question, question);
  if (Status s = ask(*sender, tokens[3], body, respond); !s) respond(s.error());
}

Status BusQuestions::ask(const std::string& sender, const std::string& route_name,
                         std::string_view body, const HistoryApi::Respond& respond) {
  bool explains = sender == "subscriptions";
  bool has_body = route_name == "plan" || route_name == "test-requests";
  if (route_name != "diagnosis" &&
      (explains || (route_name != "versions" && route_name != "undo" && !has_body)))
    return Error(Code::kNotFound,
                 "the routes on the bus are diagnosis, versions, undo, plan and test-requests");
  if (!has_body && body.size() > kMaxQuestionBytes)
    return Error(Code::kTooLarge, "a question can have up to 64 KiB");
  const Route& route = *std::ranges::find(routes(), "/history/v1/" + route_name, &Route::path);
  HttpRequest request{.method = "POST",
                      .headers = {{"content-type", "application/json"}},
                      .body = std::string(body),
                      .peer = {"bus:" + sender}};
  std::vector<Parameter> declared = route.parameters;
  if (explains) declared.push_back({.name = "subscription", .required = true});
  auto arguments =
      has_body ? Arguments::of_body(request) : Arguments::parse(request, declared, ports_.kinds);
  if (!arguments) return arguments.error();
  std::string actor =
      explains ? std::string(bus::kExplainerPrefix) + arguments->text("subscription") : sender;
  api_.ask(request, actor, route, *std::move(arguments), respond);
  return {};
}

}  // namespace kubus::gateway::history
