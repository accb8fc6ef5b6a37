#include "bus/host/candidate.h"
#include "bus/kit/past_clock.h"
#include "services/common/host/os/files.h"
#include "services/common/net/bytestream/client.h"
#include "services/dashboard/serve/page.h"
#include "services/gateway/gateway.h"
#include "services/gateway/guests/stand_in.h"
#include "services/gateway/history/bus_questions.h"
#include "services/gateway/history/history_api.h"
#include "services/gateway/options.h"
#include "services/gateway/registry/entrance.h"
#include "services/gateway/registry/registry.h"
#include "services/gateway/sessions/sessions.h"
#include "services/gateway/webhooks/caller.h"

namespace {

using namespace kubus;

// Returns null without a certificate for the nodes.
std::unique_ptr<gateway::registry::Registry> serve_images(const OptionValues& given,
                                                          bus::Host& host,
                                                          gateway::Gateway& gateway,
                                                          http::HttpOptions* server) {
  if (!given.has("node-cert")) return nullptr;
  auto registry = std::make_unique<gateway::registry::Registry>(
      host.loop(), host.ports(), gateway.client(),
      http::DownloadOptions{.ca_file = server->client_ca_file,
                            .certificate_file = given.text("node-cert"),
                            .key_file = given.text("node-key"),
                            .keeps_connection = true});
  gateway.serve_registry(std::bind_front(&gateway::registry::Registry::handle, registry.get()));
  server->streams_body = gateway::registry::is_upload;
  return registry;
}

// Returns null while guests are off.
std::unique_ptr<gateway::StandIn> serve_guests(const bus::HostProgram& program, bus::Host& host,
                                               gateway::Gateway& gateway,
                                               stream::StreamDialer& streams) {
  const OptionValues& given = program.values();
  if (!given.has("guest-streams")) return nullptr;
  const gateway::StandInOptions options{
      .address = given.text("guest-streams"),
      .files = {given.text("client-ca"), given.text("guest-cert"), given.text("guest-key")}};
  return std::make_unique<gateway::StandIn>(host.loop(), host.ports(), gateway.client().options(),
                                            streams, bus::as_candidate(program, options));
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program("kubus-gateway", "Serves the Kubernetes API");
  gateway::declare_options(&program.options);
  bus::declare_member_option(&program);
  if (auto end = program.parse(argc, argv)) return *end;
  auto options = gateway::read_options(program.values());
  if (!options) return program.fail(options.error(), 2);
  const bus::Credentials& credentials = program.credentials();
  kit::ClientOptions client{ClusterName(credentials.cluster), Actor(credentials.actor)};
  std::unique_ptr<token::Verifier> tokens;
  if (!options->token_key.empty()) {
    auto key = token::Verifier::from_pem(options->token_key);
    if (!key) return program.fail(key.error(), 2);
    tokens = std::make_unique<token::Verifier>(*std::move(key));
  }
  bus::Host host(program.host_options());
  stream::StreamClient streams(host.loop(), host.ports());
  kit::PastClock clock(host.ports());
  if (credentials.cluster.starts_with("replay.")) clock.follow(bus::Subjects(client.cluster));
  gateway::Gateway gateway(clock.ports(), std::move(client), std::move(tokens), streams);
  gateway.reach_servers(
      reach::make_dialer(host.loop(), host.ports(), gateway.client(), streams), [&] {
        return gateway::FrontProxy{read_or_empty(options->front_proxy_certificate),
                                   read_or_empty(options->front_proxy_key)};
      });
  gateway.set_issuer(options->issuer);
  gateway.id_tokens().start(gateway.https(), read_id_token_options(*options, host.ports().log));
  gateway.follow_token_key(
      [file = program.values().text("service-account-key")] { return read_or_empty(file); });
  std::optional<gateway::WebhookCaller> webhooks;
  bool is_live = credentials.actor == "gateway" && !credentials.cluster.starts_with("replay.");
  if (is_live) {
    webhooks.emplace(host.ports(), gateway.client().subjects(), gateway.https(),
                     std::bind_front(&gateway::Conversions::convert, &gateway.conversions()));
  }
  std::string folder = credentials.file.substr(0, credentials.file.rfind('/') + 1);
  gateway::history::Rehearsals rehearsals(
      host.ports(), gateway.client().subjects(),
      {.command = {"kubus-rehearsal", "--credentials", folder + "rehearsal.json", "--log-level",
                   "warn"},
       .on_replay = credentials.cluster.starts_with("replay."),
       .time_ns = options->exported_ns});
  gateway::history::HistoryApi history(
      host.ports(), gateway.client(), [&](std::function<void()> f) { host.post(std::move(f)); },
      options->exported_ns, &streams, &rehearsals);
  std::optional<gateway::history::BusQuestions> questions;
  if (credentials.actor == "gateway")
    questions.emplace(host.ports(), gateway.client().subjects(), history);
  gateway.serve_history(
      [&](std::shared_ptr<gateway::Exchange> e) { history.answer(std::move(e)); });
  auto images = is_live ? serve_images(program.values(), host, gateway, &options->http) : nullptr;
  auto stand_in = is_live ? serve_guests(program, host, gateway, streams) : nullptr;
  dashboard::PageSession page{"gateway", credentials.cluster, ""};
  gateway::Sessions sessions(host.ports().clock, host.ports().random, gateway.https(),
                             gateway::providers_for_sessions(gateway.id_tokens()),
                             [&](std::shared_ptr<gateway::Exchange> e) {
                               if (dashboard::is_for_page(e->request()))
                                 return dashboard::answer_page(*e, page);
                               gateway.handle(gateway::registry::enter(std::move(e)));
                             });
  gateway::HttpServer server(host.loop(), host.ports().log, options->http,
                             std::bind_front(&gateway::Sessions::handle, &sessions));
  if (Status s = server.start(); !s) return program.fail(s.error());
  host.on_terminate([&] {
    gateway.end_watches();
    history.end_streams();
    server.close([&] { host.stop(); });
  });
  return host.run();
}
