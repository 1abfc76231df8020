// The stages that a connector's records pass, with the stage that the diagnosis blames.
/** @import { Connector, Flow, Plugin, Reason } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Children } from "../common/html.js" */
/** @import { IconName } from "../common/icons.js" */
import { useResource } from "../api/resource.js";
import { simpleName, splitList } from "../common/format.js";
import { classes, html } from "../common/html.js";
import { Icon, iconOfType } from "../common/icons.js";
import { topicHref } from "../common/router.js";
import { toneOf } from "../common/status.js";

/**
 * @typedef {object} Stage
 * @property {string} label
 * @property {IconName} icon
 * @property {Children} content
 * @property {string[]} ids The names that a diagnosis has for this stage.
 */

const shownTopics = 3;

/** @param {{ topics: string[] }} props */
function TopicLinks({ topics }) {
  const links = topics
    .slice(0, shownTopics)
    .map((topic, index) => html`${index > 0 && ", "}<a href=${topicHref(topic)}>${topic}</a>`);
  return html`${links}${topics.length > shownTopics && ` and ${topics.length - shownTopics} more`}`;
}

/**
 * @param {Connector} connector
 * @param {string[]} usedTopics
 * @param {string} [defaultConverter]
 * @returns {Stage[]}
 */
function stagesOf({ type, config }, usedTopics, defaultConverter) {
  const topics = usedTopics.length > 0 ? usedTopics : splitList(config.topics ?? config.topic);
  const pattern = config["topics.regex"] || config["topic.prefix"] || "Kafka";
  const deadLetterTopic = config["errors.deadletterqueue.topic.name"];

  /** @type {Stage[]} */
  const [plugin, converter, topic, deadLetters] = [
    {
      label: "connector",
      icon: iconOfType(type),
      ids: ["connector"],
      content: simpleName(config["connector.class"]),
    },
    {
      label: "converter",
      icon: "code",
      ids: ["key.converter", "value.converter", "header.converter"],
      content: simpleName(config["value.converter"] ?? defaultConverter) || "Worker's default",
    },
    {
      label: "topic",
      icon: "topic",
      ids: ["kafka"],
      content: topics.length > 0 ? html`<${TopicLinks} topics=${topics} />` : pattern,
    },
    {
      label: "dead letter queue",
      icon: "topic",
      ids: ["dlq"],
      content: html`<${TopicLinks} topics=${[deadLetterTopic]} />`,
    },
  ];
  /** @type {Stage[]} */
  const transforms = splitList(config.transforms).map((alias) => ({
    label: `transforms.${alias}`,
    icon: "transform",
    ids: [`transforms.${alias}`],
    content: simpleName(config[`transforms.${alias}.type`]),
  }));
  const stages =
    type === "sink" ? [topic, converter, ...transforms, plugin] : [plugin, ...transforms, converter, topic];
  return deadLetterTopic ? [...stages, deadLetters] : stages;
}

/** @param {{ connector: Connector, reasons: Reason[] }} props */
export function Pipeline({ connector, reasons }) {
  const { name } = connector;
  // The flow also has the topics that transforms route to, and it works when topic tracking is off.
  /** @type {Resource<Flow>} */
  const { data: flow } = useResource("flow", { follows: name });
  /** @type {Resource<Plugin[]>} */
  const { data: plugins } = useResource("plugins");
  const usedTopics = (flow?.edges ?? [])
    .filter((edge) => edge.connector === name && edge.kind !== "dead_letters")
    .map(({ topic }) => topic);
  /** @param {Stage} stage */
  const renderStage = ({ label, icon, content, ids }) => {
    const reason = reasons.find(({ stage }) => stage !== undefined && ids.includes(stage));
    return html`
      <li class=${classes(ids[0] === "dlq" && "branch", reason && `failed ${toneOf(reason.health)}`)}>
        <${Icon} name=${reason ? "alert" : icon} />
        <div><small>${label}${reason && html`<span class="visually-hidden"> (the cause)</span>`}</small>${content}</div>
      </li>
    `;
  };
  const defaultConverter = plugins?.find((plugin) => plugin.default_for?.includes("value.converter"));
  const stages = stagesOf(connector, usedTopics, defaultConverter?.class);
  return html`<ol class="pipeline" aria-label="Pipeline">${stages.map(renderStage)}</ol>`;
}
