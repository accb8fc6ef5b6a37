#include "services/gateway/history/test_orders.h"

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/test_requests/exchange.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::gateway::history {
namespace {

using TextDone = std::function<void(Result<std::string>)>;

Status check_right(inquiry::Source& source, const std::string& ns,
                   const test_requests::Right& right) {
  const schema::KindInfo& kind =
      schema::builtin_kind("authorization.k8s.io", "selfsubjectaccessreviews");
  boost::json::object review;
  make_object(review, "spec")["resourceAttributes"] = {
      {"namespace", ns},
      {"verb", right.subresource.empty() ? "list" : "create"},
      {"group", right.kind->group},
      {"resource", right.kind->resource},
      {"subresource", right.subresource}};
  auto request = kit::create_request(kind, "", review, {});
  if (!request) return request.error();
  auto answer = source.call(*std::move(request));
  if (!answer) return answer.error();
  auto reviewed = inquiry::object_in(*answer, kind, answer->outcome().object());
  if (!reviewed) return reviewed.error();
  if (flag_in(codec::part_to_value(kind, reviewed->bytes(), "status"), "allowed")) return {};
  return Error(Code::kForbidden, right.refusal());
}

// Only administrators can read the settings themselves.
std::shared_ptr<void> read_default(kit::Client& client, const TextDone& done) {
  auto lifetime = std::make_shared<Lifetime>();
  client.get(settings::key(), lifetime->bind([done](const Result<Object>& found) {
    if (!found) return done(found.error());
    bool is_on = flag_in(settings::spec_of(*found), "testRequests");
    done(boost::json::serialize(boost::json::object{{"byDefault", is_on}}));
  }));
  return lifetime;
}

std::shared_ptr<void> pass_to_agent(bus::Ports ports, kit::Client& client,
                                    const test_requests::Order& order, const TextDone& done) {
  auto on_replies = [done](const Result<std::vector<test_requests::Reply>>& replies) {
    if (!replies) return done(replies.error());
    done(boost::json::serialize(test_requests::to_json(*replies)));
  };
  return test_requests::send(ports, client.subjects(), client.options().actor, order, on_replies);
}

}  // namespace

Answer answer_test_requests(const Question& question) {
  if (!question.test) return Error(Code::kUnavailable, "a replay has no Pods to test");
  auto body = codec::parse_json(question.arguments.body(), nullptr);
  if (!body) return body.error();
  test_requests::Order order = test_requests::order_from(*body);
  if (Status s = test_requests::check(order); !s) return s.error();
  for (const test_requests::Right& right : test_requests::rights_for(order)) {
    if (Status s = check_right(question.source, order.ns, right); !s) return s.error();
  }
  return question.test(order);
}

Answer execute_test_order(bus::Ports ports, kit::Client& client, Pool::Source& source,
                          const test_requests::Order& order) {
  auto text = source.await([ports, &client, order](const TextDone& done) {
    if (order.targets.empty()) return read_default(client, done);
    return pass_to_agent(ports, client, order, done);
  });
  if (!text) return text.error();
  auto value = codec::parse_json(*text, nullptr);
  if (!value) return value.error();
  return value->as_object();
}

}  // namespace kubus::gateway::history
