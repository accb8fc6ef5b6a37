#include <fmt/format.h>

#include <cstdio>

#include "bus/host/program.h"
#include "services/bridge/bridge.h"
#include "services/bridge/config.h"

namespace {

using namespace kubus;

// The sink of a route, with the edge behind it; `clients` keep what is there for it alone.
Result<std::unique_ptr<bridge::Sink>> make_sink(
    bus::Host& host, const bus::Subjects& subjects, const bridge::RouteConfig& route,
    std::vector<std::unique_ptr<bridge::HttpClient>>* clients) {
  bus::Ports ports = host.ports();
  if (const auto* webhook = std::get_if<bridge::WebhookConfig>(&route.sink)) {
    auto client = bridge::make_http_client(host.loop(), webhook->tls);
    if (!client) return client.error();
    clients->push_back(*std::move(client));
    return std::unique_ptr<bridge::Sink>(
        std::make_unique<bridge::Webhook>(ports.log, *clients->back(), webhook->options));
  }
  if (const auto* nats = std::get_if<bridge::NatsOptions>(&route.sink))
    return std::unique_ptr<bridge::Sink>(
        std::make_unique<bridge::NatsSubjects>(ports, subjects, *nats));
  auto file = bridge::File::open(ports.workers, std::get<bridge::FileOptions>(route.sink));
  if (!file) return file.error();
  return std::unique_ptr<bridge::Sink>(*std::move(file));
}

int serve(const bus::HostProgram& program, const bridge::Config& config) {
  bus::HostOptions options = program.host_options();
  if (!config.credentials.empty()) {  // wins over the command line
    auto credentials = bus::read_credentials(config.credentials);
    if (!credentials) return program.fail(credentials.error(), 2);
    options.credentials = *std::move(credentials);
  }
  bus::Credentials credentials = options.credentials;
  bus::Host host(std::move(options));
  bridge::FilePositions positions(host.ports().workers, config.state, credentials.cluster);
  std::vector<std::unique_ptr<bridge::HttpClient>> clients;
  bridge::Bridge bridge(
      host.ports(),
      {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)}, positions);
  std::vector<bridge::Bridge::Leg> legs;
  for (const bridge::RouteConfig& route : config.routes) {
    auto sink = make_sink(host, bridge.subjects(), route, &clients);
    if (!sink) {
      return program.fail(
          Error(sink.error().code, "route " + route.options.name + ": " + sink.error().message), 2);
    }
    legs.push_back({route.options, *std::move(sink)});
  }
  if (Status s = bridge.start(std::move(legs)); !s) return program.fail(s.error(), 2);
  return host.run();
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program("kubus-bridge",
                           "Delivers the cluster's events to webhooks, NATS subjects and files");
  program.credentials_are_optional();
  program.options.text("config", "FILE", "Routes, a YAML file").require();
  program.options.text("state", "DIR",
                       "Directory for the routes' positions, unless the config names one");
  program.options.flag("check", "Only check the config");
  if (auto end = program.parse(argc, argv)) return *end;
  const OptionValues& given = program.values();
  auto config = bridge::read_config(given.text("config"), schema::builtin_registry());
  if (!config) return program.fail(config.error(), 2);
  for (size_t i = 0; i < config->routes.size(); ++i) {
    Status paths = config->routes[i].options.filter.check_paths(schema::builtin_registry());
    if (paths) continue;
    Error error(Code::kBadRequest,
                fmt::format("routes[{}].filter.changed: {}", i, paths.error().message));
    if (given.flag("check")) return program.fail(error, 2);
    // Earlier releases ran with such a config, and its other routes must keep delivering.
    std::fprintf(stderr, "kubus-bridge: warning: %s\n", error.message.c_str());
  }
  if (given.flag("check")) return 0;
  if (config->state.empty()) config->state = given.text("state");
  for (auto [name, missing] :
       {std::pair("credentials", config->credentials.empty() && !given.has("credentials")),
        std::pair("state", config->state.empty())}) {
    if (missing) {
      return program.fail(Error(Code::kBadRequest, std::string("the config names no ") + name +
                                                       "; add it or use --" + name),
                          2);
    }
  }
  return serve(program, *config);
}
