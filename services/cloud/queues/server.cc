#include "services/cloud/queues/server.h"

#include <boost/json.hpp>

#include "bus/nats/queue_config.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;

constexpr auto kAnswerWithin = std::chrono::seconds(5);
// JetStream's numbers of errors.
constexpr int kStreamNotFound = 10059, kOtherSettings = 10058;

Result<json::object> read_answer(const std::string* text) {
  if (!text || text->empty())
    return Error(Code::kUnavailable,
                 "the server of queues doesn't answer; see logs/nats-queues.log");
  boost::system::error_code code;
  json::value answer = json::parse(*text, code);
  if (code || !answer.is_object())
    return Error(Code::kInternal, "the server of queues answered with something else than JSON");
  return std::move(answer.get_object());
}

// The server reports failures in a field of the answer.
int error_number(const json::object& answer) {
  return static_cast<int>(number_in(value_in(answer, "error"), "err_code"));
}
Status status_of(const Result<json::object>& answer) {
  if (!answer) return answer.error();
  const json::value* error = answer->if_contains("error");
  if (!error) return {};
  const json::value* text = JsonFields(error).find("description");
  return Error(Code::kInternal, "the server of queues: " + (text && text->is_string()
                                                                ? std::string(text->get_string())
                                                                : json::serialize(*error)));
}

}  // namespace

QueueServer::QueueServer(bus::Bus& bus, bus::Ports ports)
    : bus_(bus), random_(ports.random), questions_(bus, ports.clock) {}

void QueueServer::ask(const bus::Subject& subject, const json::object& body, Answer done) {
  if (!bus_.connected()) return done(read_answer(nullptr));
  questions_.ask(subject, body.empty() ? "" : json::serialize(body),
                 bus::Subject::received("reply." + random_.uuid()), kAnswerWithin,
                 [done = std::move(done)](const std::string* text) { done(read_answer(text)); });
}

void QueueServer::reload(Done done) {
  ask(bus::queue_server_ping(), {}, [this, done](const Result<json::object>& server) {
    const json::value* id = server ? server->if_contains("id") : nullptr;
    if (!id || !id->is_string())
      return done(server ? Error(Code::kInternal, "the server of queues has no id")
                         : server.error());
    ask(bus::queue_server_reload(std::string_view(id->get_string())), {},
        [done](const Result<json::object>& answer) { done(status_of(answer)); });
  });
}

void QueueServer::ensure_stream(const std::string& account, const json::object& settings,
                                Done done) {
  std::string name(settings.at("name").as_string());
  ask(bus::queue_api(account, "STREAM.CREATE." + name), settings,
      [this, account, name, settings, done](const Result<json::object>& created) {
        if (!created || error_number(*created) != kOtherSettings) return done(status_of(created));
        ask(bus::queue_api(account, "STREAM.UPDATE." + name), settings,
            [done](const Result<json::object>& updated) { done(status_of(updated)); });
      });
}

void QueueServer::remove_stream(const std::string& account, const std::string& name, Done done) {
  ask(bus::queue_api(account, "STREAM.DELETE." + name), {},
      [done](const Result<json::object>& answer) {
        bool gone = answer && error_number(*answer) == kStreamNotFound;
        done(gone ? Status() : status_of(answer));
      });
}

}  // namespace kubus::cloud
