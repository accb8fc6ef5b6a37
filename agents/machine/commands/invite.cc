#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <filesystem>

#include "agents/machine/commands/cluster/guest_files.h"
#include "agents/machine/commands/cluster/other_machines.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/setup/components.h"
#include "agents/machine/setup/private_network.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::machine::commands {
namespace verb_invite {
namespace {

constexpr auto kSettingArrivesWithin = std::chrono::seconds(20);
constexpr auto kCheckSettingEvery = std::chrono::milliseconds(100);

// `kubus up` returns before the machine has written its choice into the ClusterSettings.
void await_setting(Session& session) {
  auto& clock = session.host().ports().clock;
  const bus::Instant deadline = clock.now() + kSettingArrivesWithin;
  auto is_on = [&] {
    const auto object = session.get(settings::key());
    return object && flag_in(settings::spec_of(*object), "guests");
  };
  while (!is_on() && clock.now() < deadline) {
    if (!session.run_for(kCheckSettingEvery)) return;
  }
}

Result<Invitation> invitation_for(const Command& call, Session& session,
                                  const ClusterConfig& config) {
  const auto token = new_join_token(session, call.options.text("ttl"));
  if (!token) return token.error();
  const auto ca = read_file(session.layout().pki("ca.crt"));
  if (!ca) return ca.error();
  const auto dns = session.get({&schema::builtin_kind("", "services"), "kube-system", "kube-dns"});
  if (!dns) return dns.error();
  Invitation out{.name = call.words[1],
                 .address = call.options.text("address"),
                 .for_windows = call.options.text("os") == "windows",
                 .token = *token,
                 .api_url = api_url_of(config, session.layout()),
                 .ca_pem = *ca,
                 .pod_range = config.pod_cidr,
                 .service_range = config.service_cidr,
                 .dns_address = dns->field("spec.clusterIP").value_or("")};
  out.token.groups.emplace_back(guests::kTokenGroup);
  return out;
}

// Creates the token and the GuestNode in one step. An existing guest gets the new token.
Status record(Session& session, const Invitation& invitation, bool dry_run) {
  const ObjectKey key{&guests::kind(), "", invitation.name};
  const boost::json::object guest{
      {"metadata", {{"name", invitation.name}}},
      {"spec", {{"address", invitation.address}, {"tokenId", invitation.token.id}}}};
  auto request = kit::create_request(guests::kind(), "", guest, {});
  if (!request) return request.error();
  if (const auto known = session.get(key)) {
    const std::string address = known->field("spec.address").value_or("");
    if (address != invitation.address)
      return Error(Code::kConflict, fmt::format("{0} was invited with the address {1}; to change "
                                                "that, run `kubus node remove {0}` first",
                                                invitation.name, address));
    *request = kit::merge_patch_request(key, boost::json::serialize(guest), {});
  }
  auto secret = kit::create_request(schema::builtin_kind("", "secrets"), "kube-system",
                                    token::secret_of(invitation.token), {});
  if (!secret) return secret.error();
  request->operations.push_back(std::move(secret->operations.front()));
  request->atomic = true;
  request->dry_run = dry_run;
  if (auto answer = session.call(*std::move(request)); !answer) return answer.error();
  return {};
}

Status write_files(const Invitation& invitation, const std::string& dir) {
  if (Status s = make_directories(dir, 0700); !s) return s;
  for (const auto& [name, text] : guest_files(invitation)) {
    const int mode = name == "bootstrap.yaml" ? kSecretMode : 0644;
    if (Status s = write_file(fmt::format("{}/{}", dir, name), text, mode); !s) return s;
  }
  return {};
}

Status check_arguments(const Command& call) {
  const std::string &dir = call.options.text("dir"), &os = call.options.text("os");
  if (call.words.size() != 2 || dir.empty() || !call.options.given("address"))
    return Error(Code::kBadRequest, "usage: kubus node invite NAME --address ADDRESS --dir DIR");
  if (os != "linux" && os != "windows")
    return Error(Code::kBadRequest, "--os takes linux or windows");
  if (exists(dir)) return Error(Code::kBadRequest, "--dir: " + dir + " already exists");
  return {};
}

Status run(const Command& call, Session& session) {
  if (Status s = check_arguments(call); !s) return s;
  auto config = read_config(session.layout());
  if (!config) return config.error();
  if (const std::string lack = guest_network_lack(*config); !lack.empty())
    return Error(Code::kBadRequest, "this machine can't reach the Pods of guests: " + lack);
  if (config->guests) await_setting(session);
  const auto invitation = invitation_for(call, session, *config);
  if (!invitation) return invitation.error();
  if (Status s = record(session, *invitation, /*dry_run=*/true); !s) return s;
  // This machine may not have reported its host name yet.
  const std::string gateway = read_or_empty(session.layout().pki("gateway.crt"));
  if (pki::covers(gateway, {.dns_names = {invitation->name}}))
    return Error(Code::kForbidden, invitation->name + " belongs to the API's certificate");

  const std::string& dir = call.options.text("dir");
  Status done = write_files(*invitation, dir);
  // This starts the network agent of a single machine.
  if (done) done = accept_others(session, &*config);
  if (done) done = record(session, *invitation, /*dry_run=*/false);
  std::error_code ignored;
  if (!done) {
    for (const auto& [name, text] : guest_files(*invitation))
      std::filesystem::remove(std::filesystem::path(dir) / name, ignored);
    std::filesystem::remove(dir, ignored);
    return done;
  }
  std::filesystem::remove(programs_only_file(session.layout()), ignored);
  fmt::print("guestnode/{} invited; within {}, copy {} to that machine as {}\n", invitation->name,
             call.options.text("ttl"), dir,
             invitation->for_windows ? "C:\\kubus-guest" : "/etc/kubus-guest");
  return {};
}

}  // namespace
}  // namespace verb_invite

Status run_invite(const Command& call, Session& session) {
  return verb_invite::run(call, session);
}

}  // namespace kubus::machine::commands
