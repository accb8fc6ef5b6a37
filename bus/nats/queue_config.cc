#include "bus/nats/queue_config.h"

#include "bus/nats/quoted.h"

namespace kubus::bus {
namespace {

constexpr const char* kSystem = "SYSTEM";
constexpr const char* kAdminAccount = "KUBUS";
constexpr const char* kServerRequests = "$SYS.REQ.SERVER.";

// Subjects of the administrator, which the server maps to JetStream's API in the account.
std::string api_prefix(std::string_view account) {
  return "queue." + std::string(account) + ".";
}

std::string admin_account(const std::string& password, const std::vector<QueueAccount>& accounts) {
  std::string imports = "{ service: { account: " + std::string(kSystem) +
                        ", subject: " + in_quotes(std::string(kServerRequests) + ">") + " } }";
  for (const QueueAccount& a : accounts) {
    imports += ",\n      { service: { account: " + in_quotes(a.id) +
               ", subject: \"$JS.API.>\" }, to: " + in_quotes(api_prefix(a.id) + ">") + " }";
  }
  return "  " + std::string(kAdminAccount) + " {\n    users: [ { user: " + in_quotes(kQueueAdmin) +
         ", password: " + in_quotes(password) + " } ]\n    imports: [\n      " + imports +
         "\n    ]\n  }\n";
}

// Applications use their stream, but can't change its settings or create others.
std::string queue_account(const QueueAccount& a) {
  std::vector<std::string> denied;
  for (const char* operation : {"CREATE", "UPDATE", "DELETE", "RESTORE", "TEMPLATE"})
    denied.push_back(std::string("$JS.API.STREAM.") + operation + ".>");
  return "  " + in_quotes(a.id) +
         " {\n    jetstream: enabled\n    users: [ { user: " + in_quotes(a.user) +
         ", password: " + in_quotes(a.password) +
         ", permissions: { publish: { deny: " + quoted_list(denied) +
         " } } } ]\n    exports: [ { service: \"$JS.API.>\", accounts: [" + kAdminAccount +
         "] } ]\n  }\n";
}

}  // namespace

std::string render_queue_server_config(const std::string& dir, const std::string& listen,
                                       uint16_t port) {
  // The server doesn't restore streams whose maximum sizes exceed its own limit, which would by
  // default depend on the free space at its start.
  constexpr const char* kNoLimit = "1000PB";
  return "# Written by kubus; changes are overwritten.\nserver_name: queues\nlisten: " +
         in_quotes(listen + ":" + std::to_string(port)) +
         "\njetstream { store_dir: " + in_quotes(dir) +
         ", sync_interval: always, max_file_store: " + kNoLimit + " }\ninclude " +
         in_quotes(kQueueAccountsFile) + "\n";
}

std::string render_queue_accounts(const std::string& admin_password,
                                  const std::vector<QueueAccount>& accounts) {
  std::string out =
      "# Written by kubus; changes are overwritten.\nsystem_account: " + std::string(kSystem) +
      "\naccounts {\n  " + kSystem +
      " { exports: [ { service: " + in_quotes(std::string(kServerRequests) + ">") +
      ", accounts: [" + kAdminAccount + "] } ] }\n" + admin_account(admin_password, accounts);
  for (const QueueAccount& a : accounts) out += queue_account(a);
  return out + "}\n";
}

bool are_queue_accounts(std::string_view text, const std::string& admin_password) {
  return text.ends_with("\n}\n") && text.find(in_quotes(admin_password)) != std::string_view::npos;
}

std::string queue_files(const std::string& dir, const std::string& account) {
  return dir + "/jetstream/" + account;
}

Subject queue_api(std::string_view account, std::string_view operation) {
  return Subject::received(api_prefix(account) + std::string(operation));
}

Subject queue_server_ping() {
  return Subject::received(std::string(kServerRequests) + "PING.IDZ");
}

Subject queue_server_reload(std::string_view id) {
  return Subject::received(kServerRequests + std::string(id) + ".RELOAD");
}

}  // namespace kubus::bus
