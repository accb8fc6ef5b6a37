#include "agents/machine/rotation/exchange.h"

#include <boost/json.hpp>

#include "agents/machine/rotation/steps.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/passwords.h"
#include "bus/kit/reports.h"
#include "bus/machine_subjects.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/bundles.h"

namespace kubus::machine {
namespace {

constexpr auto kRepeatRequestsEvery = std::chrono::milliseconds(300);
// Purposes of encryption, each followed by the machine's name.
constexpr const char *kOrderTo = "order to ", *kReportOf = "report of ";

struct PlaneAccess {
  std::string machine;
  std::string secret;  // that all machines of the control plane have, and no node or backup
};

// A copy of pki/ lacks the password. An impostor of a bus server may have got it, but lacks the
// key.
Result<PlaneAccess> access_of(const Layout& layout) {
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  auto key = read_file(*plane ? layout.pki("routes-ca.key") : layout.credentials("supervisor"));
  if (!key) return key.error();
  if (!*plane) return PlaneAccess{kOnlyMachine, *key};
  return PlaneAccess{(*plane)->member, *key + (*plane)->peer_password};
}

boost::json::value decoded_body(kit::Report table, const std::string& body) {
  return kit::decode_report(table, as_bytes(body)).value_or(nullptr);
}

// Returns the body in the form that the sender of `received` reads.
std::string body_for(const RotationMessage& received, kit::Report table,
                     const boost::json::value& value) {
  return std::string(as_text(kit::encode_answer(table, value, !received.reads_tables)));
}

boost::json::object own_report(const Layout& layout, bool obeyed, Status outcome) {
  boost::json::array keys;
  for (const SigningKey* key : kSigningKeys) {
    auto rotation = read_rotation(layout, *key);
    if (!rotation && outcome) outcome = rotation.error();
    boost::json::object entry = as_json(rotation ? rotation->without_secrets() : Rotation{key});
    entry["signer"] = hash_of_signer(layout, *key);
    keys.push_back(std::move(entry));
  }
  boost::json::object out{{"obeyed", obeyed}, {"error", outcome ? "" : outcome.error().message}};
  out["keys"] = std::move(keys);
  return out;
}

KeyReport report_from(const boost::json::value& value) {
  KeyReport out{.keys = {}, .error = string_in(value, "error")};
  for (const SigningKey* key : kSigningKeys) out.keys[key] = {"", Rotation{key}};
  for (const boost::json::value& entry : array_in(value, "keys")) {
    if (auto rotation = parse_rotation(entry))
      out.keys[rotation->key] = {string_in(entry, "signer"), *rotation};
  }
  return out;
}

}  // namespace

RotationKeeper::RotationKeeper(bus::Ports ports, const ClusterName& cluster, Layout layout,
                               std::function<void()> on_written)
    : ports_(ports),
      subjects_(cluster),
      layout_(std::move(layout)),
      on_written_(std::move(on_written)) {
  requests_ = ports_.bus.subscribe(bus::Pattern::given(bus::rotation_requests(subjects_).str()),
                                   [this](const bus::Message& m) {
                                     if (auto request = decode_rotation_message(m.payload.view()))
                                       on_request(*request);
                                   });
}

void RotationKeeper::on_request(const RotationMessage& request) {
  auto access = access_of(layout_);
  if (!access) return ports_.log.error("no rotation is possible: " + access.error().message);
  if (request.machine != access->machine) return;
  if (!obeyed_.empty() && request.sender_key == obeyed_)
    return static_cast<void>(ports_.bus.publish(bus::rotation_answers(subjects_), answer_));
  if (!own_) {
    auto made = pki::make_signing_key();
    if (!made) return ports_.log.error(made.error().message);
    own_ = *std::move(made);
  }
  auto agreed = pki::agree_on_secret(own_->key_pem, request.sender_key);
  if (!agreed) return;
  std::string password = *agreed + access->secret;
  // An order for an earlier process only gets a report, which has this one's key.
  auto order = decrypt_with(password, kOrderTo + request.machine, request.body);
  std::string report =
      body_for(request, kit::Report::kRotationReport,
               own_report(layout_, order.has_value(), order ? obey(*order) : Status()));
  Buffer answer = encode(
      RotationMessage{request.machine, request.sender_key, own_->certificate_pem,
                      encrypt_with(password, kReportOf + request.machine, report, ports_.random)});
  ports_.bus.publish(bus::rotation_answers(subjects_), answer);
  if (!order) return;
  obeyed_ = request.sender_key;
  answer_ = std::move(answer);
}

Status RotationKeeper::obey(const std::string& text) {
  auto order = parse_rotation(decoded_body(kit::Report::kRotation, text));
  if (!order) return order.error();
  auto config = read_config(layout_);
  if (!config) return config.error();
  Status s = advance_rotation(*config, layout_, *order, ports_.clock.wall_seconds());
  on_written_();
  std::string step = std::string("rotation of the ") + order->key->name + ", phase " +
                     string_in(as_json(*order), "phase");
  s ? ports_.log.info(step) : ports_.log.error(step + ": " + s.error().message);
  return s;
}

Result<std::unique_ptr<KeyExchange>> KeyExchange::start(bus::Ports ports,
                                                        const ClusterName& cluster,
                                                        const Layout& layout,
                                                        const std::vector<std::string>& machines,
                                                        std::optional<Rotation> order) {
  auto access = access_of(layout);
  if (!access) return access.error();
  auto own = pki::make_signing_key();
  if (!own) return own.error();
  std::unique_ptr<KeyExchange> out(new KeyExchange(ports, cluster));
  out->secret_ = access->secret;
  out->own_ = *own;
  out->order_ = std::move(order);
  for (const std::string& name : machines) out->waiting_[name] = {name, own->certificate_pem};
  out->answers_ =
      ports.bus.subscribe(bus::Pattern::given(bus::rotation_answers(out->subjects_).str()),
                          [self = out.get()](const bus::Message& m) {
                            if (auto answer = decode_rotation_message(m.payload.view()))
                              self->on_answer(*answer);
                          });
  out->on_repeat_timeout();
  return out;
}

void KeyExchange::on_repeat_timeout() {
  for (const auto& [name, request] : waiting_)
    ports_.bus.publish(bus::rotation_requests(subjects_), encode(request));
  repeat_ = ports_.clock.after(kRepeatRequestsEvery, [this] { on_repeat_timeout(); });
}

// A machine gets the order only after its report has shown that it has the secret.
void KeyExchange::on_answer(const RotationMessage& answer) {
  auto request = waiting_.find(answer.machine);
  if (request == waiting_.end() || answer.sender_key != own_.certificate_pem) return;
  auto agreed = pki::agree_on_secret(own_.key_pem, answer.machine_key);
  if (!agreed) return;
  std::string password = *agreed + secret_;
  auto text = decrypt_with(password, kReportOf + answer.machine, answer.body);
  if (!text) return;
  boost::json::value report = decoded_body(kit::Report::kRotationReport, *text);
  if (!order_ || flag_in(report, "obeyed")) {
    reports_[answer.machine] = report_from(report);
    waiting_.erase(request);
  } else if (std::exchange(request->second.machine_key, answer.machine_key) != answer.machine_key) {
    request->second.body =
        encrypt_with(password, kOrderTo + answer.machine,
                     body_for(answer, kit::Report::kRotation, as_json(*order_)), ports_.random);
    ports_.bus.publish(bus::rotation_requests(subjects_), encode(request->second));
  }
}

}  // namespace kubus::machine
