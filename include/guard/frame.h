#pragma once
/* Reads and writes the frames of proto.h. Every read is checked against the number of bytes
 * received. Nothing is allocated; returned strings point into the receive buffer. */
#include <stddef.h>
#include <string.h>

#include "guard/proto.h"

/* A received frame: the header and a cursor into the body. */
struct frame {
    struct proto_header header;
    char *at;
    size_t left;
};

/* Returns false if the header is invalid or its length differs from the bytes received. Any nonzero
 * version is accepted. `buffer` is borrowed. */
static inline bool frame_parse(char *buffer, size_t len, struct frame *ret_frame)
{
    struct frame frame = { .at = buffer + sizeof(frame.header) };
    if (len < sizeof(frame.header) || len > PROTO_FRAME_MAX)
        return false;
    memcpy(&frame.header, buffer, sizeof(frame.header));
    if (frame.header.magic != PROTO_MAGIC || frame.header.length != len - sizeof(frame.header))
        return false;
    if (frame.header.version == 0 || frame.header.type == PROTO_NONE)
        return false;
    frame.left = frame.header.length;
    *ret_frame = frame;
    return true;
}

/* Copies the next `size` bytes of the body and advances the cursor. */
static inline bool frame_read(struct frame *frame, void *to, size_t size)
{
    if (frame->left < size)
        return false;
    memcpy(to, frame->at, size);
    frame->at += size;
    frame->left -= size;
    return true;
}

/* Reads the next string. Returns false if it is not terminated within the frame. */
static inline bool frame_read_string(struct frame *frame, char **ret_string)
{
    char *end = memchr(frame->at, 0, frame->left);
    if (end == NULL)
        return false;
    *ret_string = frame->at;
    frame->left -= (size_t)(end - frame->at) + 1;
    frame->at = end + 1;
    return true;
}

/* Reads `count` strings and appends a NULL. `array` must have room for `max` + 1 pointers. */
static inline bool frame_read_strings(struct frame *frame, uint32_t count, uint32_t max,
                                      char **array)
{
    if (count > max)
        return false;
    for (uint32_t index = 0; index < count; index++)
        if (!frame_read_string(frame, &array[index]))
            return false;
    array[count] = NULL;
    return true;
}

/* A frame that is being written. A buffer overflow is recorded here and reported by frame_end. */
struct frame_out {
    char *buffer;
    size_t size;
    size_t len;
    bool overflow;
};

static inline void frame_put(struct frame_out *out, const void *bytes, size_t len)
{
    if (out->overflow || len > out->size - out->len) {
        out->overflow = true;
        return;
    }
    if (len > 0)
        memcpy(out->buffer + out->len, bytes, len);
    out->len += len;
}

static inline void frame_put_string(struct frame_out *out, const char *string)
{
    frame_put(out, string, strlen(string) + 1);
}

/* Counts the strings of a NULL-terminated array, up to `max` + 1. A NULL array is empty. */
static inline uint32_t frame_count_strings(const char *const *strings, uint32_t max)
{
    uint32_t count = 0;
    while (strings != NULL && count <= max && strings[count] != NULL)
        count++;
    return count;
}

static inline struct frame_out frame_begin(char *buffer, size_t size, uint16_t version,
                                           enum proto_type type, uint32_t id)
{
    struct frame_out out = { .buffer = buffer,
                             .size = size < PROTO_FRAME_MAX ? size : PROTO_FRAME_MAX };
    struct proto_header header = {
        .magic = PROTO_MAGIC, .version = version, .type = (uint16_t)type, .id = id
    };
    frame_put(&out, &header, sizeof(header));
    return out;
}

/* Returns the number of bytes to send, or 0 if the frame did not fit. */
static inline size_t frame_end(struct frame_out *out)
{
    if (out->overflow)
        return 0;
    struct proto_header header;
    memcpy(&header, out->buffer, sizeof(header));
    header.length = (uint32_t)(out->len - sizeof(header));
    memcpy(out->buffer, &header, sizeof(header));
    return out->len;
}

/* Returns the older of the two protocol versions, or 0 if it is no longer supported or they differ
 * by more than one. */
static inline uint16_t proto_negotiate_version(uint16_t own, uint16_t other)
{
    uint16_t older = own < other ? own : other;
    uint16_t newer = own < other ? other : own;
    return older >= PROTO_VERSION_MIN && newer - older <= 1 ? older : 0;
}
