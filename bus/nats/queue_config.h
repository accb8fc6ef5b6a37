// The configuration of the server of Queues, a nats-server apart from the bus. Each Queue is an
// account of its own, from which no other can be reached.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "bus/subjects.h"

namespace kubus::bus {

// In the server's directory, beside its configuration: the text of render_queue_accounts().
inline constexpr const char* kQueueAccountsFile = "accounts.conf";

struct QueueAccount {
  std::string id;  // the Queue's uid
  std::string user, password;
};

// `dir`: the server's directory.
std::string render_queue_server_config(const std::string& dir, const std::string& listen,
                                       uint16_t port);
// The administrator manages the streams of all accounts, and the server, by the subjects below.
std::string render_queue_accounts(const std::string& admin_password,
                                  const std::vector<QueueAccount>& accounts);
// Whether the text is all of such a file, with this administrator.
bool are_queue_accounts(std::string_view text, const std::string& admin_password);

inline constexpr const char* kQueueAdmin = "queues";

// The directory with the messages of an account.
std::string queue_files(const std::string& dir, const std::string& account);

// An operation of JetStream's API in an account, such as "STREAM.CREATE.orders".
Subject queue_api(std::string_view account, std::string_view operation);
// Returns the server's id, among others.
Subject queue_server_ping();
// Makes the server with that id read its configuration again.
Subject queue_server_reload(std::string_view id);

}  // namespace kubus::bus
