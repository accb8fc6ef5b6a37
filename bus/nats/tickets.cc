#include "bus/nats/tickets.h"

#include <boost/json.hpp>
#include <chrono>

#include "bus/nats/keys.h"
#include "bus/nats/quoted.h"
#include "bus/nats/server_config.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::bus {
namespace {

namespace json = boost::json;

constexpr int kNoLimit = -1, kJwtVersion = 2;

Key account_key(std::string_view secret) {
  return {Key::Use::kAccount, secret, "account of tickets"};
}

json::object without_limits(std::initializer_list<const char*> names) {
  json::object out;
  for (const char* name : names) out[name] = kNoLimit;
  return out;
}

json::object claims_of(const char* type, const std::string& subject, json::object content) {
  content["type"] = type;
  content["version"] = kJwtVersion;
  return {{"sub", subject}, {"nats", std::move(content)}};
}

json::object allowing(const std::vector<std::string>& subjects) {
  KUBUS_CHECK(!subjects.empty());  // an empty list allows everything
  return {{"allow", json::array(subjects.begin(), subjects.end())}};
}

}  // namespace

uint16_t ticket_port(uint16_t nodes_port) {
  constexpr int kDistance = 4;  // Queues, upgrades and routes have the ports between
  int port = nodes_port + kDistance;
  return nodes_port == 0 || port > UINT16_MAX ? 0 : static_cast<uint16_t>(port);
}

std::string keys_of(const std::string& node, std::string_view password) {
  json::object out;
  for (const BusUser& user : node_users(node, true))
    out[user.actor] = Key(Key::Use::kUser, password, user.actor).public_text();
  return json::serialize(out);
}

AgentKeys parse_keys(const std::string& node, std::string_view text) {
  boost::system::error_code code;
  json::value all = json::parse(text, code);
  if (code) return {};
  AgentKeys out;
  for (const BusUser& user : node_users(node, true)) {
    if (!is_user_key(out[user.actor] = string_in(all, user.actor))) return {};
  }
  return out;
}

std::string issue_tickets(const ClusterName& cluster, std::string_view secret,
                          const TicketHolder& holder) {
  constexpr std::chrono::nanoseconds kAnswerWithin = std::chrono::minutes(1);
  Key issuer = account_key(secret);
  json::object out;
  for (BusUser& user : node_users(holder.node, holder.ingress)) {
    user.serves_metrics = true;
    Permissions permissions = all_permissions(cluster, user);
    json::object content = without_limits({"subs", "data", "payload"});
    content["pub"] = allowing(permissions.publish);
    content["sub"] = allowing(permissions.subscribe);
    if (permissions.answers) content["resp"] = {{"max", 1}, {"ttl", kAnswerWithin.count()}};
    json::object claims = claims_of("user", holder.keys.at(user.actor), std::move(content));
    claims["name"] = user.actor;
    // The server compares this time only with revocations, so it can be a revision.
    claims["iat"] = holder.revision;
    out[user.actor] = issuer.jwt(std::move(claims));
  }
  return json::serialize(out);
}

std::string ticket_account(std::string_view secret) {
  return account_key(secret).public_text();
}

std::string ticket_authorization(std::string_view secret, const TicketRules& rules) {
  constexpr int64_t kAnyRevision = int64_t{1} << 53;
  Key root(Key::Use::kOperator, secret, "operator of tickets");
  json::object revocations{{"*", rules.after}};
  for (const std::string& key : rules.revoked) revocations[key] = kAnyRevision;
  std::string account = ticket_account(secret);
  json::object content{{"limits", without_limits({"subs", "data", "payload", "conn", "leaf"})},
                       {"revocations", std::move(revocations)}};
  // A ticket is sent in one line.
  return "max_control_line: 65536\noperator: " +
         in_quotes(root.jwt(claims_of("operator", root.public_text(), {}))) +
         "\nresolver: MEMORY\nresolver_preload { " + account + ": " +
         in_quotes(root.jwt(claims_of("account", account, std::move(content)))) + " }\n";
}

}  // namespace kubus::bus
