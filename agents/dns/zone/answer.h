// What the cluster answers to a question. Pure.
#pragma once

#include <string>

#include "agents/dns/zone/encode.h"
#include "agents/dns/zone/zone.h"

namespace kubus::dns {

class Answers {
 public:
  // Adds the records that the domain has without Services.
  explicit Answers(Zone& zone);
  Answers(const Answers&) = delete;

  struct Answer {
    SharedReply reply;  // null: the name isn't the cluster's, or `alias` is set
    // The record of a name that stands for another: the answer needs that one's records too.
    // It is valid until the next question.
    const Record* alias = nullptr;
    // `reply` is the address that the name contains; see Zone::request_endpoints.
    bool is_guess = false;
  };
  Answer find(const Question& question);
  Zone& zone() { return zone_; }

 private:
  const Zone::Name* find_bare(const Question& question) const;
  bool hides_outside_name(const Question& question, const Zone::Name& name) const;
  Answer answer_as_given(const Question& question);
  SharedReply reply_of(const Question& question, const Zone::Name& name) const;
  SharedReply reply_about_pod(const Question& question) const;
  SharedReply reply_by_label(const Question& question) const;
  bool has_cluster_ip(std::string_view name) const;

  Zone& zone_;
  std::string pods_;      // the domain of the names that consist of a Pod's address
  std::string services_;  // the domain above the namespaces of Services
  std::string as_given_;  // see containers::kAsGivenPrefix
  Record given_name_;     // the last alias in that domain
  SharedReply no_such_name_, no_such_type_;
};

}  // namespace kubus::dns
