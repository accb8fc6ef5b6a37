#include "agents/dns/zone/answer.h"

#include <arpa/inet.h>

#include <algorithm>
#include <set>

#include "agents/dns/zone/name.h"
#include "services/common/host/node/containers/docker_resolver.h"

namespace kubus::dns {
namespace {

constexpr const char* kVersion = "1.1.0";  // of the specification
constexpr const char* kServer = "kube-dns.kube-system.svc.";
constexpr size_t kMaxReplies = 8;  // for each name: clients can ask for any type

bool is_address(RecordType type) {
  return type == RecordType::kA || type == RecordType::kAaaa;
}

bool matches(const Record& record, uint16_t type) {
  return record.type != RecordType::kNone &&
         (type == kTypeAny || type == static_cast<uint16_t>(record.type));
}

const Record* alias_of(const Zone::Name& name) {
  for (const Record* r : name.records) {
    if (r->type == RecordType::kCname) return r;
  }
  return nullptr;
}

void drop_dead(const Zone& zone, const Zone::Name& name, std::vector<const Record*>* answers) {
  auto is_dead = [&](const Record* r) { return is_address(r->type) && zone.avoids(r->value); };
  auto publishes_all = [](const Record* r) {
    return r->type == RecordType::kNone && r->value == kPublishesAll;
  };
  if (!std::ranges::all_of(*answers, is_dead) && std::ranges::none_of(name.records, publishes_all))
    std::erase_if(*answers, is_dead);
}

// "10-0-0-7" as "10.0.0.7"; kNone: it is no address.
Record record_of_pod(std::string label) {
  unsigned char bytes[16];
  Record out;
  out.value = label;
  std::replace(out.value.begin(), out.value.end(), '-', '.');
  out.type = RecordType::kA;
  if (::inet_pton(AF_INET, out.value.c_str(), bytes) == 1) return out;
  std::replace(label.begin(), label.end(), '-', ':');
  out.value = std::move(label);
  out.type = RecordType::kAaaa;
  if (::inet_pton(AF_INET6, out.value.c_str(), bytes) != 1) out.type = RecordType::kNone;
  return out;
}

}  // namespace

Answers::Answers(Zone& zone)
    : zone_(zone),
      pods_(wire_name("pod." + zone.domain())),
      services_(wire_name("svc." + zone.domain())),
      as_given_(wire_name(containers::kAsGivenPrefix + zone.domain())) {
  const std::string& domain = zone.domain();
  Record authority{domain, RecordType::kSoa, kServer + domain};
  std::vector<Record> own = {authority,
                             {domain, RecordType::kNs, kServer + domain},
                             {"dns-version." + domain, RecordType::kTxt, kVersion},
                             {.name = "svc." + domain},
                             {.name = "pod." + domain}};
  std::sort(own.begin(), own.end());
  zone.set("", std::move(own));
  no_such_name_ = encode_absence(ResponseCode::kNoSuchName, authority);
  no_such_type_ = encode_absence(ResponseCode::kOk, authority);
}

Answers::Answer Answers::find(const Question& question) {
  if (const Zone::Name* service = find_bare(question)) {
    if (const Record* alias = alias_of(*service)) return {nullptr, alias};
    return {reply_of(question, *service)};
  }
  Zone::Name* name = zone_.find(question.name);
  if (name == nullptr) {
    if (!zone_.holds(question.name)) return {};
    if (is_within(question.name, pods_)) return {reply_about_pod(question)};
    if (is_within(question.name, as_given_)) return answer_as_given(question);
    if (!zone_.request_endpoints) return {no_such_name_};
    SharedReply guess = reply_by_label(question);
    if (guess == no_such_name_ || !has_cluster_ip(parent_of(question.name))) return {no_such_name_};
    return {.reply = std::move(guess), .is_guess = true};
  }
  if (hides_outside_name(question, *name)) return {no_such_name_};
  for (const auto& [type, reply] : name->replies) {
    if (type == question.type) return {reply};
  }
  if (const Record* alias = alias_of(*name); alias && !matches(*alias, question.type))
    return {nullptr, alias};
  SharedReply reply = reply_of(question, *name);
  if (name->replies.size() < kMaxReplies) name->replies.emplace_back(question.type, reply);
  return {reply};
}

// Finds SERVICE or SERVICE.NAMESPACE for a client with Docker's resolver. Only addresses count: an
// alias may be a public domain, whose other records its owner needs.
const Zone::Name* Answers::find_bare(const Question& question) const {
  if (!question.client_namespace || !is_address(static_cast<RecordType>(question.type)) ||
      zone_.holds(question.name))
    return nullptr;
  std::string ns = question.client_namespace();
  if (ns.empty()) return nullptr;
  std::string labels(question.name.substr(0, question.name.size() - 1));
  for (const std::string& domain : {wire_name(ns + ".svc." + zone_.domain()), services_}) {
    const Zone::Name* name = zone_.find(labels + domain);
    if (name != nullptr && !name->records.empty()) return name;
  }
  return nullptr;
}

// With the alias api.example.com, example.com exists in the namespace too, without records. musl
// would end its search there.
bool Answers::hides_outside_name(const Question& question, const Zone::Name& name) const {
  return name.records.empty() && question.client_namespace && !question.client_namespace().empty();
}

Answers::Answer Answers::answer_as_given(const Question& question) {
  std::string given;
  for (std::string_view rest = question.name; rest != as_given_; rest = parent_of(rest)) {
    if (!given.empty()) given += '.';
    given += rest.substr(1, static_cast<unsigned char>(rest[0]));
  }
  // A single label is meant for the machine's search domains. A question for an alias must not get
  // this one.
  if (given.find('.') == std::string::npos ||
      question.type == static_cast<uint16_t>(RecordType::kCname))
    return {no_such_name_};
  given_name_ = {"", RecordType::kCname, std::move(given)};
  return {nullptr, &given_name_};
}

SharedReply Answers::reply_of(const Question& question, const Zone::Name& name) const {
  std::vector<const Record*> answers, additional;
  std::set<std::string_view> targets;  // several ports can have the same
  for (const Record* r : name.records) {
    if (!matches(*r, question.type)) continue;
    answers.push_back(r);
    if (r->type != RecordType::kSrv || !targets.insert(r->value).second) continue;
    // Records of the same Service: whatever changes them drops this reply, too.
    const Zone::Name* target = zone_.find(wire_name(r->value));
    if (target == nullptr) continue;
    for (const Record* t : target->records) {
      if (is_address(t->type)) additional.push_back(t);
    }
  }
  drop_dead(zone_, name, &answers);
  return answers.empty() ? no_such_type_ : encode(question, answers, additional);
}

// Names such as 10-0-0-7.shop.pod.cluster.local, whether such a Pod exists or not.
SharedReply Answers::reply_about_pod(const Question& question) const {
  std::string_view ns = parent_of(question.name);
  if (ns == pods_) return no_such_type_;  // a namespace
  return parent_of(ns) == pods_ ? reply_by_label(question) : no_such_name_;
}

// Only a ClusterIP has a PTR record with the name of a Service; an endpoint's has its own name.
bool Answers::has_cluster_ip(std::string_view name) const {
  const Zone::Name* service = zone_.find(name);
  if (service == nullptr || parent_of(parent_of(name)) != services_) return false;
  auto address = std::ranges::find_if(service->records, is_address, &Record::type);
  if (address == service->records.end()) return false;
  const Zone::Name* back = zone_.find(wire_name(reverse_name((*address)->value)));
  return back && std::ranges::count(back->records, (*address)->name, &Record::value) > 0;
}

// Answers with the address that the first label contains.
SharedReply Answers::reply_by_label(const Question& question) const {
  std::string_view label = question.name.substr(1, static_cast<unsigned char>(question.name[0]));
  // Most absent names come from a client's search path, and are rejected here.
  if (std::ranges::count(label, '-') < 2) return no_such_name_;
  Record pod = record_of_pod(std::string(label));
  if (pod.type == RecordType::kNone) return no_such_name_;
  if (!matches(pod, question.type)) return no_such_type_;
  return encode(question, {&pod}, {});
}

}  // namespace kubus::dns
