//! The requests and responses of Kafka's wire protocol that the scripts use.

/// Metadata, version 4, for all topics and without creating any.
pub(super) const METADATA_REQUEST: &[u8] = b"\0\0\0\x0f\0\x03\0\x04\0\0\0\x01\xff\xff\xff\xff\xff\xff\0";

/// A topic, the ids of the replicas of its only partition, and the ids of the in-sync replicas (ISR).
pub(super) type Partition<'a> = (&'a str, &'a [i32], &'a [i32]);

#[derive(Default)]
struct Message(Vec<u8>);

impl Message {
    fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.extend(bytes);
        self
    }

    fn int16(&mut self, number: i16) -> &mut Self {
        self.bytes(&number.to_be_bytes())
    }

    fn int32(&mut self, number: i32) -> &mut Self {
        self.bytes(&number.to_be_bytes())
    }

    fn string(&mut self, text: &str) -> &mut Self {
        self.int16(text.len() as i16).bytes(text.as_bytes())
    }

    fn ids(&mut self, ids: &[i32]) -> &mut Self {
        ids.iter().fold(self.int32(ids.len() as i32), |message, id| message.int32(*id))
    }

    fn with_size(&self) -> Vec<u8> {
        [&(self.0.len() as i32).to_be_bytes(), self.0.as_slice()].concat()
    }
}

/// The id of a broker that is not fenced, its host, and its rack if it has one.
pub(super) type Broker<'a> = (i32, &'a str, Option<&'a str>);

const BROKERS: &[Broker<'_>] = &[(0, "kafka-0", None), (1, "kafka-1.kafka", Some("a")), (2, "kafka-2.kafka.shop.svc", None)];

/// Returns a Metadata response, version 4, up to its topics.
fn metadata_header(brokers: &[Broker<'_>]) -> Message {
    let (correlation_id, throttle_time, controller, null_string) = (1, 0, 0, -1);
    let mut message = Message::default();
    message.int32(correlation_id).int32(throttle_time).int32(brokers.len() as i32);
    for (id, host, rack) in brokers {
        message.int32(*id).string(host).int32(9092);
        match rack {
            Some(rack) => message.string(rack),
            None => message.int16(null_string),
        };
    }
    message.string("cluster").int32(controller);
    message
}

/// Returns the Metadata response to a request for a topic by name, with this error code.
pub(super) fn topic_error(topic: &str, error: i16) -> Vec<u8> {
    metadata_header(BROKERS).int32(1).int16(error).string(topic).bytes(&[0]).int32(0).with_size()
}

/// Returns a Metadata response of three brokers.
pub(super) fn metadata(partitions: &[Partition<'_>]) -> Vec<u8> {
    metadata_of(BROKERS, partitions)
}

/// Returns a Metadata response. Neighbouring entries with the same topic become its partitions 0, 1 and so on.
pub(super) fn metadata_of(brokers: &[Broker<'_>], partitions: &[Partition<'_>]) -> Vec<u8> {
    let (no_error, not_internal) = (0, [0]);
    let mut message = metadata_header(brokers);
    let topics: Vec<_> = partitions.chunk_by(|a, b| a.0 == b.0).collect();
    message.int32(topics.len() as i32);
    for topic in topics {
        let name = topic.first().map_or("", |partition| partition.0);
        message.int16(no_error).string(name).bytes(&not_internal).int32(topic.len() as i32);
        for (index, (_, replicas, in_sync)) in (0..).zip(topic) {
            let leader = in_sync.first().copied().unwrap_or(-1);
            message.int16(no_error).int32(index).int32(leader).ids(replicas).ids(in_sync);
        }
    }
    message.with_size()
}

/// Returns a DescribeConfigs response, version 1, with the `min.insync.replicas` of a topic.
pub(super) fn min_insync_replicas(topic: &str, value: &str) -> Vec<u8> {
    let (correlation_id, throttle_time, no_error, null_string, topic_type, flags, synonyms) = (1, 0, 0, -1, [2], [0, 1, 0], 0);
    let mut message = Message::default();
    message.int32(correlation_id).int32(throttle_time).int32(1).int16(no_error).int16(null_string).bytes(&topic_type);
    message.string(topic).int32(1).string("min.insync.replicas").string(value).bytes(&flags).int32(synonyms).with_size()
}

/// Returns a DescribeQuorum response, version 0, with this error code.
pub(super) fn quorum_error(error: i16) -> Vec<u8> {
    Message::default().int32(1).bytes(&[0]).int16(error).bytes(&[1, 0]).with_size()
}

/// Returns the beginning of a DescribeQuorum response, version 0, up to the high watermark.
pub(super) fn quorum(leader: i32, epoch: i32) -> Vec<u8> {
    let (correlation_id, no_error, no_tags, one_element, partition) = (1, 0, [0], [2], 0);
    let mut message = Message::default();
    message.int32(correlation_id).bytes(&no_tags).int16(no_error);
    message.bytes(&one_element).bytes(b"\x13__cluster_metadata").bytes(&one_element).int32(partition).int16(no_error);
    message.int32(leader).int32(epoch).bytes(&99_i64.to_be_bytes()).with_size()
}
