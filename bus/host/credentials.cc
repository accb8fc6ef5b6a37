#include <boost/json.hpp>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

#include "bus/host/host.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::bus {
namespace {

namespace json = boost::json;

}  // namespace

Result<Credentials> read_credentials(const std::string& path) {
  std::ifstream in(path);
  if (!in)
    return Error(Code::kNotFound,
                 "cannot read the bus credentials " + path + ": " + std::strerror(errno));
  std::string content(std::istreambuf_iterator<char>(in), {});
  boost::system::error_code code;
  json::value v = json::parse(content, code);
  if (code || !v.is_object()) return Error(Code::kBadRequest, path + " is not a JSON object");
  const json::object& o = v.as_object();
  Credentials c{.cluster = string_in(o, "cluster"),
                .actor = string_in(o, "actor"),
                .servers = {},
                .user = string_in(o, "user"),
                .password = string_in(o, "password"),
                .ca_file = string_in(o, "ca"),
                .cert_file = string_in(o, "cert"),
                .key_file = string_in(o, "key"),
                .file = path,
                .ticket = string_in(o, "ticket")};
  // The file of an outside user is complete in itself, so that it works on any machine.
  bool portable = !array_in(o, "tlsServers").empty();
  if (portable) {
    c.ca_file = string_in(o, "caCertificate");
    if (c.ca_file.empty())
      return Error(Code::kBadRequest, path + ": tlsServers need caCertificate");
  }
  for (const json::value& s : array_in(o, portable ? "tlsServers" : "servers")) {
    if (s.is_string()) c.servers.emplace_back(s.as_string());
  }
  if (c.cluster.empty() || c.actor.empty() || c.servers.empty()) {
    return Error(Code::kBadRequest, path + ": cluster, actor and servers are required");
  }
  return c;
}

}  // namespace kubus::bus
