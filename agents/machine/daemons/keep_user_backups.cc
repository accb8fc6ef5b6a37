#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>

#include "agents/machine/backups/report.h"
#include "agents/machine/daemons/daemons.h"
#include "agents/machine/settings/local_settings.h"
#include "agents/machine/user_backups/worker.h"
#include "bus/backup_subjects.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/kinds/backups/user_names.h"
#include "services/common/net/bytestream/bridge.h"
#include "services/common/net/bytestream/keys.h"
#include "services/common/net/bytestream/program.h"
#include "services/common/net/bytestream/server.h"

namespace kubus::machine {
namespace {

// Starts a worker for each stream that the store has authorized. The worker ends with its stream.
class UserStreams {
 public:
  UserStreams(Session& session, stream::StreamHost& host)
      : session_(session),
        host_(host),
        clock_(session.host().ports().clock),
        commands_(session.host().ports().bus.subscribe(
            bus::backup_commands(session.client().subjects()),
            [this](const bus::Message& message) { on_command(message.payload.view()); })) {}

 private:
  static constexpr std::chrono::seconds kTicketTime{30}, kMaxLife = std::chrono::hours(4);

  struct Worker {
    std::unique_ptr<stream::Bridge> bridge;
    std::unique_ptr<bus::Timer> end;
  };

  struct Workers {
    size_t max, max_of_namespace;
    std::multimap<std::string, Worker> running = {};  // by namespace
  };

  void on_command(ByteView message) {
    const Buffer bytes(message.begin(), message.end());
    flatbuffers::Verifier verifier(bytes.data(), bytes.size());
    if (!verifier.VerifyBuffer<wire::StreamCommand>(nullptr)) return;
    const auto& c = *flatbuffers::GetRoot<wire::StreamCommand>(bytes.data());
    if (c.connect() == nullptr) return;
    auto parsed =
        backups::UserOrder::parse(string_of(c.name()), strings_of(c.connect()->command()));
    if (!parsed) return;
    Workers* workers = parsed->action == backups::UserOrder::Action::kSave ? &saves_ : &reads_;
    const std::string ns = string_of(c.namespace_()), user = string_of(c.user());
    const std::string order = fmt::format("{}/{}/{}/{}", ns, text_of(c.uid()), text_of(c.name()),
                                          fmt::join(parsed->words(), "/"));
    // If it has too many tickets, it refuses the client.
    (void)host_.expect(
        {string_of(c.ticket()), string_of(c.client_key())}, kTicketTime,
        [=, this](auto client) { serve(workers, ns, user, order, std::move(client)); });
  }

  void serve(Workers* workers, const std::string& ns, const std::string& user,
             const std::string& order, std::unique_ptr<stream::Stream> client) {
    if (workers->running.size() >= workers->max ||
        workers->running.count(ns) >= workers->max_of_namespace) {
      return client->end(
          {Error(Code::kTooManyRequests, "too many commands use backups now; try again later")});
    }
    auto log = [=, this](std::string_view line) {
      fmt::print(stderr, "{} {} in {}: {}\n", codec::format_time(clock_.wall_seconds()),
                 printable(user), ns, printable(line));
    };
    auto program = stream::start_program(
        session_.host().loop(), {.argv = {find_program("kubus"), "keep-user-backups", "--state",
                                          session_.layout().dir, order},
                                 .third_descriptor = true,
                                 .on_line = log,
                                 .reads_all = true});
    if (!program) return client->end({program.error()});
    client->open();
    auto at = workers->running.emplace(ns, Worker());
    at->second.end = clock_.after(kMaxLife, [=] { workers->running.erase(at); });
    at->second.bridge = std::make_unique<stream::Bridge>(
        std::move(client), *std::move(program), [=](const auto&) { workers->running.erase(at); });
  }

  Session& session_;
  stream::StreamHost& host_;
  bus::Clock& clock_;
  // Saves wait for their turn, and must not lock out reads. The check of a namespace's rate relies
  // on its single save.
  Workers saves_{4, 1}, reads_{8, 2};
  std::unique_ptr<bus::Subscription> commands_;
};

}  // namespace

Status serve_user_order(const Layout& layout, const std::string& order) {
  return run_user_worker(layout, order);
}

Status keep_user_backups(const Layout& layout) {
  constexpr uint16_t kUsualPort = 4229;
  constexpr std::chrono::seconds kCheckEvery{10};
  auto config = read_config(layout);
  if (!config) return config.error();
  auto opened = Session::open(layout);
  if (!opened) return opened.error();
  Session& session = **opened;
  auto listen = [&](uint16_t port) {
    return stream::StreamServer::open(
        session.host().loop(), session.host().ports(),
        {.address = config->address.empty() ? "127.0.0.1" : config->address, .port = port});
  };
  auto server = listen(kUsualPort);
  if (!server) server = listen(0);
  if (!server) return server.error();
  const UserStreams streams(session, **server);
  const ObjectKey key{&schema::builtin_kind("", "configmaps"), "kube-system",
                      backups::kUserServerPrefix + settings_name_of(*config, layout)};
  // Somebody may delete the announcement, or bring back an earlier one.
  do {
    auto known = session.get(key);
    if (!known && known.error().code != Code::kNotFound) continue;
    if (known && known->annotation(stream::kKeyAnnotation) == (*server)->public_key()) continue;
    Status s = announce(layout, key.name,
                        {{stream::kEndpointAnnotation, (*server)->endpoint()},
                         {stream::kKeyAnnotation, (*server)->public_key()}});
    if (!s) return s;
  } while (session.run_for(kCheckEvery));
  if (exists(user_backups_directory(layout))) return {};
  return announce(layout, key.name, {});
}

}  // namespace kubus::machine
