#include "agents/dns/zone/answer.h"

#include <arpa/inet.h>

#include <algorithm>
#include <set>

#include "agents/dns/zone/name.h"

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

Answers::Answers(Zone& zone) : zone_(zone), pods_(wire_name("pod." + zone.domain())) {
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
  Zone::Name* name = zone_.find(question.name);
  if (name == nullptr) {
    if (!zone_.holds(question.name)) return {};
    return {is_within(question.name, pods_) ? reply_about_pod(question) : no_such_name_};
  }
  for (const auto& [type, reply] : name->replies) {
    if (type == question.type) return {reply};
  }
  if (const Record* alias = alias_of(*name); alias && !matches(*alias, question.type))
    return {nullptr, alias};
  SharedReply reply = reply_of(question, *name);
  if (name->replies.size() < kMaxReplies) name->replies.emplace_back(question.type, reply);
  return {reply};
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
  return answers.empty() ? no_such_type_ : encode(question, answers, additional);
}

// Names such as 10-0-0-7.shop.pod.cluster.local, whether such a Pod exists or not.
SharedReply Answers::reply_about_pod(const Question& question) const {
  std::string_view ns = parent_of(question.name);
  if (ns == pods_) return no_such_type_;  // a namespace
  if (parent_of(ns) != pods_) return no_such_name_;
  Record pod = record_of_pod(
      std::string(question.name.substr(1, static_cast<unsigned char>(question.name[0]))));
  if (pod.type == RecordType::kNone) return no_such_name_;
  if (!matches(pod, question.type)) return no_such_type_;
  return encode(question, {&pod}, {});
}

}  // namespace kubus::dns
