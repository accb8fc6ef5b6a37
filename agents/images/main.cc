#include <filesystem>
#include <memory>

#include "agents/images/catalog.h"
#include "agents/images/containerd_images.h"
#include "agents/images/pushed_server.h"
#include "agents/images/registry.h"
#include "agents/images/revoked.h"
#include "bus/host/program.h"
#include "services/common/host/image/hosts_file.h"
#include "services/common/host/os/files.h"

namespace {

using namespace kubus;

// Updates the section for imported images in `path` and in the files of the other registries.
Status write_hosts(const std::filesystem::path& path, const std::string& host) {
  if (Status s = make_directories(path.parent_path()); !s) return s;
  std::error_code code;
  for (const auto& registry :
       std::filesystem::directory_iterator(path.parent_path().parent_path(), code)) {
    std::filesystem::path file = registry.path() / path.filename();
    auto before = read_file(file);
    auto after = before ? agents::with_imported_host(*before, host) : std::nullopt;
    if (!after && file == path) after = host;
    if (Status s = after ? write_file(file, *after) : Status(); !s) return s;
  }
  return code ? Error(Code::kInternal, path.string() + ": " + code.message()) : Status();
}

// Takes the first free port from kPort on, so that firewalls between nodes can let it through.
Result<std::unique_ptr<http::HttpServer>> listen(bus::Host& host, const std::string& address,
                                                 const http::DownloadOptions& certificates,
                                                 const http::HttpServer::Handler& handler) {
  constexpr uint16_t kPort = 10270, kTries = 30;
  Status status;
  for (uint16_t i = 0; i < kTries; ++i) {
    auto server = std::make_unique<http::HttpServer>(
        host.loop(), host.ports().log,
        http::HttpOptions{.addresses = {address},
                          .port = static_cast<uint16_t>(kPort + i),
                          .certificate_file = certificates.certificate_file,
                          .key_file = certificates.key_file,
                          .client_ca_file = certificates.ca_file},
        handler);
    status = server->start();
    if (status) return server;
  }
  return status.error();
}

int serve(const bus::HostProgram& program) {
  const OptionValues& given = program.values();
  const bus::Credentials& credentials = program.credentials();
  const std::string &node = given.text("node"), &address = given.text("address");
  http::DownloadOptions certificates{.ca_file = given.text("ca-file"),
                                     .certificate_file = given.text("cert"),
                                     .key_file = given.text("key"),
                                     .keeps_connection = true};
  bus::Host host(program.host_options());
  bus::Ports ports = host.ports();
  auto downloader = http::Downloader::create(host.loop(), certificates);
  if (!downloader) return program.fail(downloader.error());
  agents::ContentStore content(given.text("containerd-root"));
  images::ContainerdImages local(ports.workers, content, given.text("containerd-socket"));
  std::unique_ptr<images::Registry> registry;
  std::optional<images::PushedServer> pushed_server;
  images::RevocationGate gate(ports, {ClusterName(credentials.cluster), Actor(credentials.actor)},
                              [&](const auto& exchange) {
                                if (!pushed_server || !pushed_server->handle(exchange))
                                  registry->handle(exchange);
                              });
  auto server =
      listen(host, address, certificates, [&](const auto& exchange) { gate.handle(exchange); });
  if (!server) return program.fail(server.error());
  std::string own = address + ":" + std::to_string((*server)->port());
  images::CatalogOptions options{
      .client = {.cluster = ClusterName(credentials.cluster), .actor = Actor(credentials.actor)},
      .node = node,
      .address = own};
  images::Catalog catalog(ports, local, options);
  if (given.has("pushed-dir"))
    pushed_server.emplace(ports, **downloader, given.text("pushed-dir"), options);
  if (given.has("registries-dir")) {
    std::string dir = given.text("registries-dir") + "/" + pushed::kHost;
    Status s = make_directories(dir);
    if (s) s = write_file(dir + "/hosts.toml", images::only_host_text(own, certificates));
    if (!s) return program.fail(s.error());
  }
  registry = std::make_unique<images::Registry>(ports.log, catalog, content, **downloader, node);
  Status written = write_hosts(given.text("hosts-file"), images::hosts_text(own, certificates));
  return written ? host.run() : program.fail(written.error());
}

}  // namespace

int main(int argc, char** argv) {
  bus::HostProgram program("kubus-images", "Keeps pushed images, and passes images between nodes");
  Options& options = program.options;
  options.text("node", "NAME", "Name of this machine's Node").require();
  options.text("address", "ADDRESS", "Address to listen on, which other nodes can reach").require();
  options.text("containerd-root", "DIR", "Directory in which containerd keeps images").require();
  options.text("containerd-socket", "FILE", "Socket of containerd").require();
  options.text("ca-file", "FILE", "Certificate of the nodes' authority").require();
  options.text("cert", "FILE", "This node's certificate").require();
  options.text("key", "FILE", "Its key").require();
  options.text("hosts-file", "FILE", "hosts.toml to write for containerd").require();
  options.text("pushed-dir", "DIR", "Directory in which this node keeps pushed images");
  options.text("registries-dir", "DIR", "containerd's hosts.toml files, which get one for them");
  if (auto end = program.parse(argc, argv)) return *end;
  return serve(program);
}
