#include "tests/sim/cluster/webhook_server.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::sim {
namespace {

namespace json = boost::json;

reach::Answer answer_review(const reach::Request& http) {
  json::object review = json::parse(http.message.body).as_object();
  const json::object& request = object_in(review, "request");
  auto metadata = [&](const char* of) { return object_in(object_in(request, of), "metadata"); };
  json::object response{{"uid", text_in(request, "uid")}, {"allowed", true}};
  if (http.message.target.starts_with("/stamp")) {
    std::string patch =
        fmt::format(R"([{{"op":"add","path":"/metadata/annotations/replaces","value":"0{}"}}])",
                    text_in(metadata("oldObject"), "resourceVersion"));
    response["patchType"] = "JSONPatch";
    response["patch"] = codec::base64(as_bytes(patch));
  } else if (std::stoi(string_in(object_in(metadata("object"), "annotations"), "size")) >
             std::stoi(http.message.target.substr(http.message.target.rfind('/') + 1))) {
    response["allowed"] = false;
    make_object(response, "status")["message"] = "the size is above the limit";
  }
  review.erase("request");
  review["response"] = std::move(response);
  return {200, {}, json::serialize(review)};
}

class WebhookServer : public reach::Https {
 public:
  explicit WebhookServer(bus::Ports ports) : ports_(ports) {}

  std::unique_ptr<reach::Call> send(const reach::Server&, reach::Request request,
                                    Done done) override {
    struct Waiting : reach::Call {
      std::unique_ptr<bus::Timer> timer;
    };
    bus::Duration delay = std::chrono::milliseconds(ports_.random.below(200));
    Result<reach::Answer> answer = answer_review(request);
    if (uint64_t fate = ports_.random.below(40); fate == 0) {
      answer = reach::Answer{500, {}, ""};
    } else if (fate == 1) {
      answer = Error(Code::kTimeout, "no answer");
      delay = request.timeout;
    }
    auto call = std::make_unique<Waiting>();
    call->timer = ports_.clock.after(delay, [answer, done = std::move(done)] { done(answer); });
    return call;
  }

 private:
  bus::Ports ports_;
};

}  // namespace

std::unique_ptr<reach::Https> make_webhook_server(bus::Ports ports) {
  return std::make_unique<WebhookServer>(ports);
}

}  // namespace kubus::sim
