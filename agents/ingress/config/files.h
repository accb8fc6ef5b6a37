// The configuration of haproxy for a routing model. Pure. Texts from objects are encoded: none can
// add a word or a line to a file.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/ingress/config/text.h"
#include "agents/ingress/routing/model.h"

namespace kubus::ingress {

constexpr const char* kMainFile = "haproxy.cfg";
// Created by the edge: for hosts without a certificate.
constexpr const char* kDefaultCertificate = "default.pem";
constexpr const char* kAdminSocket = "admin.sock";
constexpr const char* kEmptyDirectory = "empty";

struct Settings {
  std::string address;  // of the node
  uint16_t http_port = 80, https_port = 443;
  std::string user;  // as which it works: name or number; "": the one that starts it
  // Networks of proxies in front, whose X-Forwarded headers count; in CIDR notation.
  std::vector<std::string> trusted_proxies;
  bool all_addresses = false;
  std::string shared_address = {};  // for visitors, which moves between machines; "": none
  bool ipv6 = false;                // it also listens on all IPv6 addresses
  // Networks of load balancers, whose connections begin with the PROXY protocol.
  std::vector<std::string> balancers = {};
  std::string system_authorities = "@system-ca";  // the file or directory with the node's CAs
  int threads = 2;                         // that serve requests while another one checks passwords
  std::vector<std::string> internal = {};  // the networks of Pods and Services
  int connections = 20'000;                // of all visitors

  std::string listen_address() const { return all_addresses ? "0.0.0.0" : address; }
};

// The servers of each backend in the configuration, by proxy_name(). They are called 1, 2 and so
// on. An endpoint without address: the server is free for one that comes later.
using Slots = std::map<std::string, std::vector<Endpoint>>;

struct Files {
  // By name. kMainFile names the others, whose names change with their content.
  std::map<std::string, std::string> texts;
  // The same for all configurations that differ only in the addresses of their servers.
  std::string id;

  // Adds a file, and returns its name.
  std::string add(std::string text, const char* ending);
};

// Returns the SHA-256 in hexadecimal digits.
std::string digest_of(std::string_view text);

// `slots` has all backends of the model.
Files render(const Model& model, const Slots& slots, const Settings& settings);

}  // namespace kubus::ingress
