#include "agents/machine/session/session.h"

#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/system/error_code.hpp>
#include <cstdio>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/custom_kind.h"

namespace kubus::machine {
namespace {

// Doesn't repeat the last warning: without a leader, each of a command's reads has the same one.
void print_warnings(const wire::Outcome& outcome) {
  thread_local std::string last;
  for (size_t i = 0; outcome.warnings() && i < outcome.warnings()->size(); ++i) {
    std::string text = printable(outcome.warnings()->Get(i)->str());
    if (std::exchange(last, text) != text) std::fprintf(stderr, "Warning: %s\n", text.c_str());
  }
}

class UnconnectedBus : public bus::Bus {
 public:
  bool publish(const bus::Subject&, ByteView, const bus::Subject*) override { return false; }
  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern&, Handler) override {
    return std::make_unique<bus::Subscription>();
  }
  std::unique_ptr<bus::Subscription> watch_state(StateHandler handler) override {
    handler(bus::BusState::kDisconnected);
    return std::make_unique<bus::Subscription>();
  }
  bool connected() const override { return false; }
  size_t max_payload() const override { return 0; }
};

}  // namespace

Result<std::unique_ptr<Session>> Session::open(const Layout& layout, const std::string& actor) {
  auto credentials = bus::read_credentials(layout.credentials(actor));
  if (!credentials) return credentials.error();
  std::unique_ptr<Session> s(new Session(layout));
  kit::ClientOptions options{ClusterName(credentials->cluster), Actor(credentials->actor)};
  s->host_ = std::make_unique<bus::Host>(bus::HostOptions{.component = "kubus",
                                                          .credentials = *std::move(credentials),
                                                          .log_level = bus::Level::kError,
                                                          .workers = 1});
  s->client_ = std::make_unique<kit::Client>(s->host_->ports(), std::move(options));
  return s;
}

std::unique_ptr<Session> Session::on_host(std::unique_ptr<bus::Host> host,
                                          kit::ClientOptions options) {
  std::unique_ptr<Session> s(new Session(Layout()));
  s->host_ = std::move(host);
  s->client_ = std::make_unique<kit::Client>(s->host_->ports(), std::move(options));
  return s;
}

std::unique_ptr<Session> Session::without_cluster(const Layout& layout) {
  bus::HostOptions options{.component = "kubus", .log_level = bus::Level::kError, .workers = 1};
  options.create_bus = [](auto&, auto&) { return std::make_unique<UnconnectedBus>(); };
  auto session = on_host(std::make_unique<bus::Host>(std::move(options)),
                         {ClusterName("default"), Actor("admin")});
  session->layout_ = layout;
  return session;
}

void Session::ask_for_kinds() {
  awaits_kinds_ = true;
  auto on_kinds = [this](const Result<kit::Page>& page) {
    awaits_kinds_ = false;
    if (!page) return;
    for (const Object& kind : page->items) (void)learn_kind(host_->ports().kinds, kind);
  };
  client_->list_all(custom_kinds(), "", "", "", lifetime_.bind(on_kinds));
}

const schema::Registry& Session::kinds() const {
  while (awaits_kinds_ && !interrupted_) {
    if (host_->loop().run_one() == 0) break;  // by Ctrl-C
  }
  return client_->kinds();
}

int64_t Session::now_ns() {
  int64_t time = time_ns_ ? time_ns_() : 0;
  return time != 0 ? time : host_->ports().clock.wall_ns();
}

bool Session::run_until(const std::function<bool()>& done) {
  host_->on_terminate([this] { interrupted_ = true; });
  while (!interrupted_ && !done()) {
    if (host_->loop().run_one() == 0) host_->loop().restart();
  }
  return !interrupted_;
}

bool Session::run_for(bus::Duration time) {
  bool passed = false;
  auto timer = host_->ports().clock.after(time, [&] { passed = true; });
  return run_until([&] { return passed; });
}

std::string Session::source() const {
  char host[256] = "";
  ::gethostname(host, sizeof host - 1);
  return std::string(host) + " kubus";
}

Result<kit::Answer> Session::call(wire::RequestT request) {
  if (request.source.empty()) request.source = source();
  // Without a field manager the store names the actor, which for a remote session is the gateway.
  for (const auto& op : request.operations) {
    if (is_remote() && op->field_manager.empty() && op->verb != wire::Verb::Apply)
      op->field_manager = "kubus-remote";
  }
  bool warns = !request.dry_run || warns_of_dry_runs_;
  auto answer =
      await<kit::Answer>([&](auto done) { client_->call(std::move(request), std::move(done)); });
  if (!answer) return answer;
  const auto* outcomes = answer->reply().outcomes();
  for (size_t i = 0; outcomes && i < outcomes->size(); ++i) {
    if (Status s = kit::status_of(answer->outcome(i)); !s) {
      s.error().message = printable(s.error().message);  // it can quote other users' text
      return s.error();
    }
    if (warns) print_warnings(answer->outcome(i));
  }
  return answer;
}

Result<Object> Session::get(const ObjectKey& key) {
  return await<Object>([&](auto done) { client_->get(key, std::move(done)); });
}

Result<kit::Page> Session::list_all(const schema::KindInfo& kind, const std::string& ns,
                                    const std::string& labels, const std::string& fields) {
  return await<kit::Page>(
      [&](auto done) { client_->list_all(kind, ns, labels, fields, std::move(done)); });
}

}  // namespace kubus::machine
