#include "bus/host/candidate.h"
#include "bus/kit/election.h"
#include "schemas/lib/base/strings.h"
#include "services/acme/issuer.h"
#include "services/acme/lego.h"
#include "services/acme/name_check.h"

int main(int argc, char** argv) {
  using namespace kubus;
  bus::HostProgram program("kubus-acme",
                           "Orders and renews the certificates of Ingresses and Gateways");
  program.options.text("directory", "URL", "Directory of the CA");
  program.options.text("ca", "PEM", "Authority of that URL (default: the system's)");
  program.options.text("email", "ADDRESS", "Contact of the account");
  program.options.text("domains", "DOMAIN,…", "Allowed domains");
  program.options.number("weekly-limit", "N", "New certificates for each namespace in 7 days");
  program.options.flag("no-check", "Order without fetching a challenge first");
  program.options.text("state", "DIR", "Directory in which each order has the folder acme");
  bus::declare_member_option(&program);
  if (auto end = program.parse(argc, argv)) return *end;
  const OptionValues& given = program.values();
  for (const char* option : {"directory", "email", "state", "weekly-limit"}) {
    if (!given.given(option))
      return program.fail(Error(Code::kBadRequest, std::string("--") + option + " is needed"), 2);
  }
  acme::LegoOptions of_lego{given.text("directory"), given.text("email"), given.text("ca"),
                            given.text("state") + "/acme"};
  acme::Lego::prepare_environment(of_lego);

  bus::Host host(program.host_options());
  auto downloader =
      http::Downloader::create(host.loop(), {.authority = http::DownloadOptions::Authority::kAny});
  if (!downloader) return program.fail(downloader.error(), 1);
  acme::NameCheck check(host.loop(), *std::move(downloader));
  acme::Lego lego(host.ports().clock, of_lego);
  acme::IssuerOptions options{of_lego.directory, of_lego.email, split(given.text("domains"), ','),
                              given.number("weekly-limit")};
  if (!given.flag("no-check")) options.check = std::bind_front(&acme::NameCheck::start, &check);
  options.order = std::bind_front(&acme::Lego::order, &lego);

  struct Candidate {
    std::string identity;
    bus::Duration lease_ttl = std::chrono::seconds(15);
    bool expects_no_rival = false;
  };
  Candidate candidate = bus::as_candidate(program, Candidate());
  kit::Client client(host.ports(), {ClusterName(program.credentials().cluster),
                                    Actor(program.credentials().actor)});
  std::optional<acme::Issuer> issuer;
  kit::Election election(
      host.ports(), client,
      {"kubus-acme", candidate.identity, candidate.lease_ttl, candidate.lease_ttl / 3,
       candidate.expects_no_rival},
      [&](const kit::Fence& fence) { issuer.emplace(host.ports(), client, fence, options); },
      [&] {
        issuer.reset();
        lego.stop();
      });
  return host.run();
}
