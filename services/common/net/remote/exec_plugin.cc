#include "services/common/net/remote/exec_plugin.h"

#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <ctime>
#include <filesystem>
#include <map>
#include <utility>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/pki/pki.h"
#include "services/common/net/remote/kubeconfig.h"

namespace kubus::remote {
namespace {

constexpr std::string_view kExecGroup = "client.authentication.k8s.io/";

Error plugin_error(const Context& context, Code code, std::string_view what) {
  std::string_view command = text_in(value_in(context.user.fields, "exec"), "command");
  return {code, printable(fmt::format("the exec plugin \"{}\" of context \"{}\" {}", command,
                                      context.name, what))};
}

std::string api_version_of(const boost::json::value& exec) {
  std::string given = string_in(exec, "apiVersion");
  return given.empty() ? fmt::format("{}v1beta1", kExecGroup) : given;
}

// YAML makes numbers and booleans of some unquoted arguments.
std::string word_of(const boost::json::value& value) {
  if (value.is_null()) return "";
  return value.is_string() ? std::string(value.get_string()) : boost::json::serialize(value);
}

boost::json::object cluster_info_of(const Context& context) {
  boost::json::object out{{"server", context.server}};
  for (const char* field : {"tls-server-name", "insecure-skip-tls-verify", "disable-compression"}) {
    if (const auto& value = value_in(context.cluster.fields, field); !value.is_null())
      out[field] = value;
  }
  if (!context.authority_pem.empty())
    out["certificate-authority-data"] = codec::base64(as_bytes(context.authority_pem));
  for (const boost::json::value& entry : array_in(context.cluster.fields, "extensions")) {
    if (text_in(entry, "name") == fmt::format("{}exec", kExecGroup))
      out["config"] = value_in(entry, "extension");
  }
  return out;
}

// After the first run the verb may be reading the terminal itself.
Result<bool> is_interactive(const Context& context, bool first) {
  std::string_view mode = text_in(value_in(context.user.fields, "exec"), "interactiveMode");
  bool terminal = ::isatty(STDIN_FILENO) == 1;
  if (mode == "Never") return false;
  if (mode.empty() || mode == "IfAvailable") return terminal && first;
  if (mode != "Always") {
    return plugin_error(context, Code::kBadRequest,
                        "needs the interactiveMode Never, IfAvailable or Always");
  }
  if (terminal) return true;
  return plugin_error(context, Code::kBadRequest,
                      "has the interactiveMode Always, but standard input isn't a terminal");
}

Result<Ended> run_plugin(const Context& context, bool interactive) {
  const boost::json::value& exec = value_in(context.user.fields, "exec");
  std::string command = string_in(exec, "command"), version = api_version_of(exec);
  if (command.empty()) return plugin_error(context, Code::kBadRequest, "has no command");
  if (!version.starts_with(kExecGroup))
    return plugin_error(context, Code::kBadRequest, "has the unknown apiVersion " + version);
  if (command.find('/') != std::string::npos) {
    std::error_code ignored;
    command = (std::filesystem::absolute(context.user.file, ignored).parent_path() / command);
  }
  std::vector<std::string> argv{command};
  for (const boost::json::value& word : array_in(exec, "args")) argv.push_back(word_of(word));
  std::map<std::string, std::string> variables;
  for (const boost::json::value& entry : array_in(exec, "env"))
    variables[string_in(entry, "name")] = word_of(value_in(entry, "value"));
  boost::json::object spec{{"interactive", interactive}};
  if (flag_in(exec, "provideClusterInfo")) spec["cluster"] = cluster_info_of(context);
  variables["KUBERNETES_EXEC_INFO"] = boost::json::serialize(
      boost::json::object{{"apiVersion", version}, {"kind", "ExecCredential"}, {"spec", spec}});
  std::optional<std::string> input;
  if (!interactive) input.emplace();
  auto ended = run_program(argv, Capture::kStdout, input, variables);
  if (ended) return ended;
  Error error = plugin_error(context, Code::kBadRequest, "is unusable: " + ended.error().message);
  for (const std::string& line : split(string_in(exec, "installHint"), '\n'))
    error.message.append("\n  ").append(printable(line));
  return error;
}

// Errors never show the output, which may hold a secret.
Result<ExecPlugin::Credentials> read_credentials(const Context& context, const Ended& ended) {
  auto failed = [&](std::string_view what) {
    return plugin_error(context, Code::kUnauthorized, what);
  };
  if (!WIFEXITED(ended.status))
    return failed(fmt::format("was ended by signal {}", WTERMSIG(ended.status)));
  if (int code = WEXITSTATUS(ended.status); code != 0) {
    return plugin_error(context,
                        code == kPluginRetryCode ? Code::kUnavailable : Code::kUnauthorized,
                        fmt::format("failed with exit code {}", code));
  }
  boost::system::error_code ignored;
  boost::json::value answer = boost::json::parse(ended.output, ignored);
  const boost::json::value& status = value_in(answer, "status");
  if (!status.is_object()) return failed("printed no ExecCredential with a status, as JSON");
  std::string version = api_version_of(value_in(context.user.fields, "exec"));
  if (std::string_view sent = text_in(answer, "apiVersion"); !sent.empty() && sent != version)
    return failed(fmt::format("answered with the apiVersion {} instead of {}", sent, version));
  ExecPlugin::Credentials out{string_in(status, "token"),
                              string_in(status, "clientCertificateData"),
                              string_in(status, "clientKeyData")};
  if (out.certificate_pem.empty() != out.key_pem.empty())
    return failed("gave only one of clientCertificateData and clientKeyData");
  if (out.token.empty() && out.key_pem.empty()) return failed("gave no token and no certificate");
  if (std::string_view time = text_in(status, "expirationTimestamp"); !time.empty()) {
    out.expires = codec::parse_time(time);
    if (!out.expires) return failed("gave an expirationTimestamp that isn't a time of RFC 3339");
  }
  // A server refuses an expired certificate in the handshake, without a status 401.
  if (int64_t end = out.key_pem.empty() ? 0 : pki::end_of(out.certificate_pem); end != 0)
    out.expires = std::min(end, out.expires.value_or(end));
  return out;
}

Result<ExecPlugin::Credentials> fresh_credentials(const Context& context, bool first) {
  auto interactive = is_interactive(context, first);
  if (!interactive) return interactive.error();
  auto ended = run_plugin(context, *interactive);
  if (!ended) return ended.error();
  return read_credentials(context, *ended);
}

}  // namespace

bool ExecPlugin::has_credentials(int64_t now) const {
  return kept_ && (!kept_->expires || now < *kept_->expires);
}

Result<ExecPlugin::Credentials> ExecPlugin::credentials(const Context& context, int64_t now) {
  constexpr int64_t kPauseSeconds = 10;
  if (has_credentials(now)) return *kept_;
  if (failure_ && now < failed_at_ + kPauseSeconds) return *failure_;
  int64_t started = ::time(nullptr);
  auto fresh = fresh_credentials(context, !std::exchange(has_run_, true));
  kept_.reset();
  failure_.reset();
  if (fresh) {
    kept_ = *fresh;
  } else {
    failure_ = fresh.error();
    failed_at_ = now + (::time(nullptr) - started);
  }
  return fresh;
}

}  // namespace kubus::remote
