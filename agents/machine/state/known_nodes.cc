#include "agents/machine/state/known_nodes.h"

#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

bool read_node(const json::value& from, KnownNode* to) {
  const json::object* o = from.if_object();
  const json::value* name = o ? o->if_contains("name") : nullptr;
  const json::value* hash = o ? o->if_contains("passwordHash") : nullptr;
  const json::value* ingress = o ? o->if_contains("ingress") : nullptr;
  if (!name || !name->is_string() || !hash || !hash->is_string() || !ingress || !ingress->is_bool())
    return false;
  *to = {std::string(name->get_string()), std::string(hash->get_string()), ingress->get_bool(),
         string_in(from, "keys")};
  return true;
}

std::string ticket_rules_file(const Layout& layout) {
  return layout.dir + "/bus/tickets.json";
}

}  // namespace

Result<std::vector<KnownNode>> read_known_nodes(const Layout& layout) {
  std::vector<KnownNode> out;
  if (!exists(layout.bus_nodes())) return out;
  auto text = read_file(layout.bus_nodes());
  if (!text) return text.error();
  boost::system::error_code code;
  json::value all = json::parse(*text, code);
  bool good = !code && all.is_array();
  for (size_t i = 0; good && i < all.get_array().size(); ++i)
    good = read_node(all.get_array()[i], &out.emplace_back());
  if (!good) return Error(Code::kBadRequest, layout.bus_nodes() + " isn't a list of nodes");
  return out;
}

Status write_known_nodes(const Layout& layout, const std::vector<KnownNode>& nodes, Disk& disk) {
  json::array all;
  for (const KnownNode& node : nodes) {
    all.push_back(
        {{"name", node.name}, {"passwordHash", node.password_hash}, {"ingress", node.ingress}});
    if (!node.keys.empty()) all.back().get_object()["keys"] = node.keys;
  }
  return disk.write(layout.bus_nodes(), json::serialize(all) + "\n", kSecretMode);
}

std::string tickets_bus_config(const Layout& layout) {
  return layout.dir + "/bus/tickets.conf";
}

Result<std::optional<AcceptedTickets>> read_ticket_rules(const Layout& layout) {
  std::string path = ticket_rules_file(layout);
  std::optional<AcceptedTickets> out;
  if (!exists(path)) return out;
  auto text = read_file(path);
  if (!text) return text.error();
  try {
    json::value rules = json::parse(*text);
    if (!rules.is_null()) {
      out = {{rules.at("after").to_number<uint64_t>(),
              json::value_to<std::set<std::string>>(rules.at("revoked"))},
             string_in(rules, "history")};
    }
    return out;
  } catch (const std::exception&) {
    return Error(Code::kBadRequest, path + " has no rules for tickets; delete it");
  }
}

Status write_ticket_rules(const Layout& layout, const std::optional<AcceptedTickets>& rules,
                          Disk& disk) {
  json::value all;
  if (rules)
    all = {{"after", rules->after},
           {"revoked", json::value_from(rules->revoked)},
           {"history", rules->history}};
  return disk.write(ticket_rules_file(layout), json::serialize(all) + "\n", kSecretMode);
}

}  // namespace kubus::machine
